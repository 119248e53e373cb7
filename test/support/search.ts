// Searches with their real thread, and an index in a temporary directory.
import { randomUUID } from 'node:crypto';
import { rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import pino from 'pino';
import { Searches, type SearchesOptions } from '../../src/pod-logs/search/host/searches.ts';

export function searchesOn(service: SearchesOptions['service'], options: Partial<SearchesOptions> = {}) {
  const directory = `${tmpdir()}/dlog-search-${randomUUID()}`;
  const searches = new Searches({ service, directory, log: pino({ level: 'silent' }), ...options });
  const remove = async (): Promise<void> => {
    await searches.close();
    await rm(directory, { recursive: true, force: true });
  };
  return { searches, directory, remove };
}
