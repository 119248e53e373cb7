// Starts the web UI. The .ts files load and compute, and the .tsx files draw:
//   address.ts  what the user has chosen      cluster/  what is polled, and the views Cluster and Topics
//   search/     the state of one search       logs/     the views Logs and Trouble
import { render } from 'preact';
import { followAddress } from './address.ts';
import { App } from './app.tsx';
import { pollCluster } from './cluster/polling.ts';
import { runSearches } from './search/session.ts';

const signOutNotice = followAddress();
runSearches();
pollCluster();
render(<App signOutNotice={signOutNotice} />, document.body);
