// The first screen of the dashboard, the row with the details of leadership, and the marks for changes of the leader.
import type { Mark, Panel, Row } from './grafana.ts';
import {
  bars,
  events,
  firstOf,
  graph,
  inLatestEpoch,
  labelled,
  loggers,
  maxBy,
  query,
  rate,
  rates,
  stat,
} from './panels.ts';

/** A collector sends a heartbeat every minute. This allows for a lost one, and for the time until the next scrape. */
const NODE_SILENT_SECONDS = 150;

const LEADER = `(${inLatestEpoch('is_leader')} == 1)`;
const LEADERS = `sum(${inLatestEpoch('is_leader')})`;
/** Also 1 while a new leader has not been scraped yet. */
const HAS_LEADER = `max(${inLatestEpoch('has_leader')} or 0 * up{<loggers>})`;
const ROUTED = inLatestEpoch('leader_routed');

const CHANGE_LABELS = 'epoch, leader, reason';
const STARTS = loggers('leadership_start_timestamp_seconds');
const PAUSES = loggers('leadership_write_pause_seconds');
const LAST_CHANGE = `topk(1, ${maxBy(CHANGE_LABELS, STARTS)})`;

/** Prometheus learns of a change only after it, so each step of a graph looks at all the time shown. */
const inAllTimeShown = (selected: string): string => `last_over_time(${selected}[$__range] @ end())`;
const ofEachChange = (selected: string): string => maxBy(CHANGE_LABELS, inAllTimeShown(selected));
const CHANGES_IN_STEP = `($__interval_ms / 1000 > (time() - ${ofEachChange(STARTS)} >= 0))`;

const FAULTS = loggers('leadership_fault_info');
/** Replaces the reason `unfit` by the fault, where the loggers know it. */
function explained(changes: string, faults = FAULTS): string {
  const withFault = `(${changes}) * on (epoch) group_left (fault) ${maxBy('epoch, fault', faults)}`;
  return `label_replace(${withFault}, "reason", "$1", "fault", "(.*)") or on (epoch) (${changes})`;
}

const HEARD = loggers('node_heard_timestamp_seconds');
/** Seconds for each node. A new leader has heard none yet, so what earlier leaders heard counts too. */
const SILENCES = `(time() - ${maxBy('collected_node', `max_over_time(${HEARD}[5m])`)} and on (collected_node) ${HEARD})`;

const criticalNodes = (comparison: '=' | '!='): string =>
  loggers('critical_node_pods', `,pod_to_delete${comparison}""`);

/** A stat that shows a label of its series. */
const named = (title: string, about: string, label: string, expr: string): Panel => ({
  ...stat(title, about, expr),
  queries: [query(maxBy(label, expr), `{{${label}}}`)],
});

const BAD_GOOD_UNKNOWN = [
  [0, 'red'],
  [1, 'green'],
  [2, 'text'],
] as const;

const answers: Panel[] = [
  {
    ...named(
      'Leader',
      'The logger that leads the latest epoch.',
      'pod',
      firstOf(LEADER, labelled('vector(0)', 'pod', 'none')),
    ),
    colors: BAD_GOOD_UNKNOWN,
  },
  {
    ...named(
      'Service routes to it',
      'Otherwise appends through the leader Service fail, and this says why. Unknown outside Kubernetes, and while Prometheus does not reach the leader.',
      'answer',
      firstOf(
        `label_replace(${ROUTED} == 0, "answer", "no: $1", "reason", "(.*)")`,
        labelled(ROUTED, 'answer', 'yes'),
        labelled(`2 * (${HAS_LEADER} == 1)`, 'answer', 'unknown'),
        labelled('vector(0)', 'answer', 'no leader'),
      ),
    ),
    colors: BAD_GOOD_UNKNOWN,
  },
  stat('Leading for', 'Time since the leader last changed.', `time() - max(${STARTS})`, 's'),
  named(
    'Why it changed',
    'The earlier leader was stopped (shutdown), was told to hand over (transfer), crashed (connection-lost), hung or was cut off (silent), or lost its majority (stepped-down). Any other text is a fault for which it handed over, such as kubelet-hung, disk-full or pod-unready.',
    'reason',
    explained(LAST_CHANGE),
  ),
  stat(
    'Writes paused for',
    'How long no append could be committed at that change. Clients that only know the Service also wait for its new route. Empty after a start.',
    `max(${PAUSES} and on (epoch) ${LAST_CHANGE})`,
    's',
  ),
  {
    ...stat(
      'Silent nodes',
      `Nodes from which neither a line nor a heartbeat has arrived for ${NODE_SILENT_SECONDS} s. Empty without the collector, or without a leader.`,
      `sum(${SILENCES} > bool ${NODE_SILENT_SECONDS})`,
    ),
    colors: [
      [0, 'green'],
      [1, 'red'],
    ],
  },
  {
    ...named(
      'Majority on one node',
      'A node whose loss would stop writes or failovers, and the pod to delete once another node is schedulable. No pod is named if there are too few nodes. Outside Kubernetes, nodes are unknown.',
      'answer',
      firstOf(
        `0 * label_join(${criticalNodes('!=')}, "answer", ": delete ", "critical_node", "pod_to_delete")`,
        `label_replace(${criticalNodes('=')}, "answer", "$1", "critical_node", "(.*)")`,
        labelled(`group(${ROUTED})`, 'answer', 'no'),
        labelled('vector(2)', 'answer', 'unknown'),
      ),
    ),
    colors: BAD_GOOD_UNKNOWN,
  },
];

const STATES = { down: -1, leaderless: 0, follows: 1, leads: 2, unrouted: 3, routed: 4 };

const whoLeads: Panel = {
  kind: 'timeline',
  title: 'Who leads',
  about: 'The role of each logger, and whether the leader Service routes to the leader.',
  values: [
    [STATES.down, 'no answer', 'gray'],
    [STATES.leaderless, 'knows no leader', 'orange'],
    [STATES.follows, 'follows', 'super-light-blue'],
    [STATES.leads, 'leads', 'dark-blue'],
    [STATES.unrouted, 'no route', 'red'],
    [STATES.routed, 'routes to the leader', 'green'],
  ],
  queries: [
    query(
      maxBy(
        'pod',
        `${STATES.leads} * ${LEADER} or (${loggers('has_leader')} and ${loggers('is_leader')} == 0) or (0 * up{<loggers>} + ${STATES.down})`,
      ),
      '{{pod}}',
    ),
    query(`${STATES.unrouted} + (${firstOf(`min(${ROUTED})`, `${HAS_LEADER} == 0`)})`, 'leader Service'),
  ],
};

export const overview: Row = {
  title: 'At a glance',
  panels: [
    ...answers,
    whoLeads,
    bars(
      'Writes interrupted',
      'One bar for each change of the leader: how long no append could be committed, and why it changed. A leader that has just started cannot know the pause.',
      's',
      query(
        maxBy('reason', explained(`${ofEachChange(PAUSES)} and ${CHANGES_IN_STEP}`, inAllTimeShown(FAULTS))),
        '{{reason}}',
      ),
    ),
    graph(
      'Records a second',
      'Appended and acknowledged, in all topics.',
      'short',
      query(`sum(${rate(loggers('records_appended_total'))})`, 'records'),
    ),
    {
      ...graph(
        'Nodes whose lines arrive',
        'Up to ten silent nodes are named. Empty without the collector.',
        'short',
        query(`sum(${NODE_SILENT_SECONDS} >= bool ${SILENCES})`, 'nodes'),
        query(`sgn(topk(10, ${SILENCES} > ${NODE_SILENT_SECONDS}))`, '{{collected_node}} is silent'),
      ),
      decimals: 0,
    },
  ],
};

export const leadership: Row = {
  title: 'Members and elections',
  panels: [
    stat('Epoch', 'Number of the current leadership.', `max(${loggers('epoch')})`),
    stat('Members', 'Loggers that count in majorities.', `max(${loggers('members')})`),
    stat(
      'Members that take part',
      'The leader, and the followers whose logs match the leader’s.',
      `(sum(${inLatestEpoch('follower_matched')}) or vector(0)) + ${LEADERS}`,
    ),
    {
      ...stat(
        'Least free space on a volume',
        'As a share of the volume.',
        `min(${loggers('log_disk_free_bytes')} / ${loggers('log_disk_size_bytes')})`,
        'percentunit',
      ),
      colors: [
        [0, 'red'],
        [0.15, 'green'],
      ],
    },
    bars(
      'Elections won',
      'By logger. The orange marks in all graphs show the reasons.',
      'short',
      query(`count by (leader) ${CHANGES_IN_STEP}`, '{{leader}}'),
    ),
    bars(
      'Leaderships lost',
      'As the earlier leader saw it, if it lived until the next scrape; transferred means a planned handover.',
      'short',
      events('reason', 'leadership_lost_total'),
    ),
    graph(
      'Calls to the Kubernetes API a second',
      'Failures by operation; the label moves by pod_patch. Empty outside Kubernetes.',
      'short',
      rates('result', loggers('kubernetes_requests_total', ',result="ok"')),
      rates('operation, result', loggers('kubernetes_requests_total', ',result!="ok"')),
    ),
  ],
};

export const MARKS: readonly Mark[] = [
  {
    title: 'Leader changed',
    query: query(`1000 * ${maxBy(CHANGE_LABELS, explained(STARTS))}`, '{{leader}} leads: {{reason}}'),
  },
];
