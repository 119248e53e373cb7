const REDIRECTS_MAX = 5;

/** `fetch` drops the Authorization header when a redirect leads to another logger. This keeps it. */
export async function fetchWithToken(url: string, init: RequestInit): Promise<Response> {
  for (let redirects = 0, next = url; ; redirects += 1) {
    const response = await fetch(next, { ...init, redirect: 'manual' });
    if (response.status !== 307) return response;
    await response.arrayBuffer();
    if (redirects === REDIRECTS_MAX) throw new Error(`${url}: too many redirects`);
    next = new URL(response.headers.get('location') as string, next).href;
  }
}
