// Shows one of the views Logs, Cluster and Topics: the one that holds the element which the address names after `#`.
import { byId } from './dom.js';

export function makeViews() {
  addEventListener('hashchange', showView);
  // The view must stay, and so must its address.
  byId('skip').addEventListener('click', (event) => {
    event.preventDefault();
    byId('main').focus();
  });
  showView();
}

function showView() {
  const named = document.getElementById(location.hash.slice(1));
  const shown = named?.closest('.view') ?? byId('logs');
  for (const view of document.querySelectorAll('.view')) view.toggleAttribute('hidden', view !== shown);
  for (const link of byId('views').querySelectorAll('a'))
    link.ariaCurrent = link.hash === `#${shown.id}` ? 'page' : null;
  document.body.dataset.view = shown.id;
  if (named === shown) byId('main').scrollTop = 0;
  else named?.scrollIntoView({ block: 'nearest' });
}
