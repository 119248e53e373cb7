// Whether the chart and the sidebar are folded, and whether rows wrap. Each choice is a class of the Logs view. A cookie keeps them,
// because `dlog page` takes a new port for each run, and local storage belongs to one port.
import { byId, onClick } from './dom.js';

const CHOICES = ['no-chart', 'no-sidebar', 'wrapped'];
const COOKIE = /(?:^|; )dlog-layout=([\w.-]*)/;
const ATTRIBUTES = `path=/; max-age=${365 * 86_400}; samesite=strict`;

const { classList } = byId('logs');
/** As in logs.css. There the sidebar pushes the rows down, so each visit begins without it. */
const narrow = matchMedia('(max-width: 860px)');

export function makeFolding() {
  const saved = COOKIE.exec(document.cookie)?.[1]?.split('.') ?? [];
  classList.add(...CHOICES.filter((choice) => saved.includes(choice)));
  onClick('chart-toggle', () => toggle('no-chart'));
  onClick('log-wrap', () => toggle('wrapped'));
  onClick('fields-toggle', () => toggle(narrow.matches ? 'narrow-sidebar' : 'no-sidebar'));
  narrow.addEventListener('change', showButtons);
  showButtons();
}

/** @param {string} name */
function toggle(name) {
  classList.toggle(name);
  const chosen = CHOICES.filter((choice) => classList.contains(choice));
  // biome-ignore lint/suspicious/noDocumentCookie: the Cookie Store API needs HTTPS.
  document.cookie = `dlog-layout=${chosen.join('.')}; ${ATTRIBUTES}`;
  showButtons();
}

function showButtons() {
  const hasSidebar = narrow.matches
    ? classList.contains('narrow-sidebar')
    : !classList.contains('no-sidebar');
  byId('fields-toggle').ariaExpanded = String(hasSidebar);
  byId('chart-toggle').ariaExpanded = String(!classList.contains('no-chart'));
  byId('log-wrap').ariaPressed = String(classList.contains('wrapped'));
}
