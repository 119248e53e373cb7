// Faults that make the alert sender end, repeat or lose an alert after a rare failure.
import { mutantsOf, unit } from './faults.ts';

const ALERT = 'src/pod-logs/alerts/alert.ts';
const ALERTMANAGER = 'src/pod-logs/alerts/alertmanager.ts';
const COMMAND = 'src/cli/commands/alerts.ts';
const CREDENTIALS = 'src/cli/commands/alerts-credentials.ts';
const DELIVERY = 'src/pod-logs/alerts/delivery.ts';
const JOURNAL = 'src/pod-logs/alerts/journal.ts';
const LEDGER = 'src/pod-logs/alerts/ledger.ts';
const IDENTITY = 'src/pod-logs/alerts/identity.ts';
const LEFTOVERS = 'src/pod-logs/alerts/leftovers.ts';
const LISTS = 'src/pod-logs/alerts/lists.ts';
const MATCHES = 'src/pod-logs/alerts/matches.ts';
const SEARCH_ALERTS = 'src/pod-logs/alerts/search-alerts.ts';
const SEARCHES = 'src/pod-logs/alerts/searches.ts';
const SELECTION = 'src/pod-logs/alerts/selection.ts';
const SENDER = 'src/pod-logs/alerts/sender.ts';

const ledger = unit('pod-logs/alerts/ledger');
const lists = unit('pod-logs/alerts/lists');
const sender = unit('pod-logs/alerts/sender');
const searches = unit('pod-logs/alerts/search-alerts');
const matches = { tests: ['test/integration/cli/search-alerts.test.ts'] };
const late = { tests: ['test/integration/cli/late-alerts.test.ts'] };
const whole = { tests: ['test/integration/cli/alert-sender.test.ts'] };

export const ALERT_MUTANTS = mutantsOf({
  'alerts: a logger that is cut off gives the list': [LISTS, '      linearizable: true,\n', '', whole],
  'alerts: a lost permission ends all alerts': [LISTS, 'found.matches === 0', 'false', lists],
  'alerts: any readable topic counts as a permission': [LISTS, 'selects(topics, name)', 'name', lists],
  'alerts: an incomplete list counts as whole': [LISTS, 'complete && !isCut', '!isCut', lists],
  'alerts: a cut list counts as whole': [LISTS, 'complete && !isCut', 'complete', lists],
  'alerts: problems that have ended cut the list': [LISTS, ' && last?.ended === undefined', '', lists],
  'alerts: a problem that has ended alerts': [LISTS, 'row.ended === undefined && ', '', lists],
  'alerts: a row that was not examined alerts': [LISTS, 'complete || cause !== undefined', 'true', lists],
  'alerts: the only cluster has no label': [LISTS, 'workloads, ANY_CLUSTER)', 'workloads)', lists],
  'alerts: without the topics, a remote cause is sent': [LISTS, "(cluster ?? '')", 'undefined', lists],
  'alerts: a search has no deadline': [LISTS, ', deadlineSignal(ms)]', ']', lists],
  'alerts: a new alert waits for the recheck': [SENDER, 'this.#ledger.hasUnsent', 'false', sender],
  'alerts: a failover ends the warning about a blind cluster': [
    LEDGER,
    'one.cluster === cluster',
    'one.blind && one.cluster === cluster',
    ledger,
  ],
  'alerts: failed searches raise no warning': [
    LEDGER,
    '!this.#countIncomplete(nowMs)) return',
    'true) return',
    ledger,
  ],
  'alerts: a recheck has too many terms': [LISTS, '.slice(0, RECHECK_MAX.workloads)', '', lists],
  'alerts: a recheck has too many characters': [LISTS, 'characters <= RECHECK_MAX.characters', 'true', lists],
  'alerts: a recheck ignores the selection': [LISTS, 'allOf(this.#selection.query, ', 'allOf(', lists],
  'alerts: a name can change the query of a recheck': [
    SELECTION,
    'quoted(value)',
    `'"' + value + '"'`,
    lists,
  ],

  'alerts: a failed search lets alerts expire': [SENDER, 'this.#ledger.hold(', 'void String(', sender],
  'alerts: an invalid selection is retried forever': [
    SENDER,
    "error.code === 'invalid-query'",
    'false',
    sender,
  ],
  'alerts: any refused search ends the sender': [SENDER, "error.code === 'invalid-query'", 'true', sender],
  'alerts: the first search does not wait for earlier alerts': [
    SENDER,
    '    await this.#adoption;\n',
    '',
    sender,
  ],
  'alerts: the first search waits for every replica': [SENDER, 'Promise.any(', 'Promise.all(', sender],
  'alerts: workloads that a list left out are never checked': [
    SENDER,
    '    await this.#recheck();\n',
    '',
    sender,
  ],
  'alerts: a failed recheck ends the sender': [
    SENDER,
    '    } catch (error) {\n      this.#parts',
    '    } catch (error) {\n      throw error;\n      this.#parts',
    sender,
  ],

  'alerts: requests pile up at a slow Alertmanager': [
    DELIVERY,
    'this.#running ??=',
    'this.#running =',
    sender,
  ],
  'alerts: a failed read of earlier alerts is final': [
    DELIVERY,
    '        this.#adoption = null;\n',
    '',
    sender,
  ],
  'alerts: a failed read stops the delivery': [
    DELIVERY,
    '(error: unknown) => ({ leftovers: [], unread: messageOf(error) }),',
    '',
    sender,
  ],
  'alerts: an end counts as delivered before it is accepted': [
    DELIVERY,
    '!this.#deliveredEnds.has(alert)',
    '!this.#deliveredEnds.has(alert) && this.#deliveredEnds.add(alert)',
    sender,
  ],
  'alerts: a wrong address shows only with the first alert': [DELIVERY, 'at === 0 || ', '', sender],
  'alerts: a failed delivery looks healthy': [DELIVERY, '.labels(url).set(0)', '.labels(url).set(1)', sender],

  "alerts: another install's alerts are adopted": [IDENTITY, 'install === this.#install ?', 'true ?', sender],
  'alerts: an alert that another sender still sends is ended': [
    LEFTOVERS,
    '[labels, endsAt]',
    'labels',
    sender,
  ],

  'alerts: a redirect counts as delivered': [
    ALERTMANAGER,
    'response.status < 300',
    'response.status < 400',
    whole,
  ],
  'alerts: a malformed alert is adopted': [
    ALERTMANAGER,
    'Number.isNaN(Date.parse(startsAt))',
    'false',
    whole,
  ],
  'alerts: an alert without texts is adopted': [
    ALERTMANAGER,
    '!isTexts(labels) || !isTexts(annotations) || ',
    '',
    whole,
  ],
  'alerts: a response has any size': [ALERTMANAGER, '= 16 * 1024 * 1024', '= Infinity', whole],
  'alerts: a token file that is being replaced sends no token': [
    CREDENTIALS,
    '      // The file is being replaced.',
    "      content = '';",
    whole,
  ],
  'alerts: senders with different selections have one name': [
    COMMAND,
    '[loggers, query, topics,',
    '[loggers, topics,',
    whole,
  ],
  'alerts: the output of the sender is steady': [
    JOURNAL,
    'this.#printsMs.length >= PRINTS.max',
    'false',
    whole,
  ],

  "alerts: another sender's alerts are adopted": [
    LEDGER,
    'alert.annotations.sender !== this.#policy.sender',
    'false',
    ledger,
  ],
  'alerts: a late replica changes the labels of a sent alert': [LEDGER, 'known?.isSent || ', '', ledger],
  'alerts: a late replica revives an ended alert': [
    LEDGER,
    ' || this.#resolved.has(labelsKeyOf(content))',
    '',
    ledger,
  ],
  'alerts: any number of alerts is adopted': [LEDGER, 'this.#firing.size < this.#sizeMax', 'true', ledger],
  'alerts: an adopted alert keeps a cause that must be omitted': [
    LEDGER,
    'adoptedOf(alert, this.#policy)',
    'alert',
    ledger,
  ],
  'alerts: an adopted alert is sent without evidence': [
    LEDGER,
    'isSent: true, isDue: false',
    'isSent: true, isDue: true',
    ledger,
  ],
  'alerts: alerts expire during an outage': [
    LEDGER,
    'this.#firing.values()) alert.isDue = true',
    'this.#firing.values()) void alert',
    ledger,
  ],
  'alerts: a short failure shortens the recovery from an outage': [
    LEDGER,
    'Math.max(\n      this.#recoveredRound,',
    'Math.max(\n      0,',
    ledger,
  ],
  'alerts: separate failures add up to an outage': [LEDGER, '    this.#failedRounds = 0;\n', '', ledger],
  'alerts: the first list after a failed start needs no confirmation': [
    LEDGER,
    '    this.#listed ??= new Set();\n',
    '',
    ledger,
  ],
  'alerts: a backlog ends an alert': [LEDGER, ' || !this.#isRecovered) return', ') return', ledger],
  'alerts: a backlog starts an alert': [LEDGER, '!wasListed || !this.#isRecovered', '!wasListed', ledger],
  'alerts: an outage waits for a list that may never come': [LEDGER, 'return isWhole && ', 'return ', ledger],
  'alerts: an incomplete list ends an alert': [
    LEDGER,
    'else if (isWhole) this',
    'else if (true) this',
    ledger,
  ],
  'alerts: an incomplete list lets an alert expire': [LEDGER, '      else alert.isDue = true;\n', '', ledger],
  'alerts: an incomplete list ends the alert about a cut list': [
    LEDGER,
    'cut !== undefined && list.isWhole',
    'cut !== undefined',
    ledger,
  ],
  'alerts: an incomplete list lets the alert about a cut list expire': [
    LEDGER,
    ') cut.isDue = true',
    ') void cut',
    ledger,
  ],
  'alerts: separate incomplete lists add up': [
    LEDGER,
    '    if (list.isWhole) this.#incomplete = null;\n',
    '',
    ledger,
  ],
  'alerts: separate absences add up': [LEDGER, '    alert.absences = 0;\n', '', ledger],
  'alerts: an alert that may be over is sent again': [LEDGER, '    alert.isDue = false;\n', '', ledger],
  'alerts: a recheck ends alerts that it did not ask about': [
    LEDGER,
    'keys.has(workloadKeyOf(content.labels))',
    'true',
    ledger,
  ],
  'alerts: a recheck starts an alert for a silence': [LEDGER, "=> kind !== 'silence'", '=> true', ledger],
  'alerts: an alert that starts again is also sent as ended': [
    LEDGER,
    '    this.#resolved.delete(labelsKeyOf(content));\n',
    '',
    ledger,
  ],
  'alerts: an Alertmanager whose clock is behind misses an end': [LEDGER, 'nowMs - SKEW_MS', 'nowMs', ledger],
  'alerts: an alert ends before it starts': [LEDGER, 'Math.min(startsMs, endsMs)', 'startsMs', ledger],
  'alerts: a label is not read back as it was sent': [ALERT, 'workload.toWellFormed()', 'workload', ledger],
  'alerts: a cause has any length': [ALERT, 'text.length > TEXT_CHARS_MAX', 'false', ledger],

  'alerts: a remote cause is sent': [LISTS, 'remoteClusterOf(example.topic)', 'undefined', whole],
  'alerts: the state of a remote pod is sent': [LISTS, '? suspected :', '? undefined :', whole],
  'alerts: a remote match is sent': [MATCHES, 'remoteClusterOf(record.topic)', 'undefined', whole],
  'alerts: an adopted alert keeps a remote cause': [
    ALERT,
    'mayQuote(content.labels.cluster,',
    'mayQuote(undefined,',
    ledger,
  ],
  'alerts: remote upstreams are named': [ALERT, 'mayQuote(row.remote, wording) ?', 'true ?', ledger],
  'alerts: a problem that is not urgent alerts': [LEDGER, " && row.urgency !== 'none'", '', ledger],
  'alerts: a problem that is not urgent keeps an alert alive': [LEDGER, 'excess === 0 && ', '', ledger],
  'alerts: a logger that is cut off gives the matches': [MATCHES, 'linearizable: true, ', '', matches],
  'alerts: a query can escape from the selection': [MATCHES, 'this.#checkedMs === null', 'false', matches],
  'alerts: the audit log matches a search': [SELECTION, ', ...this.#withoutOwnLines()', '', matches],
  'alerts: an incomplete search ends an alert': [SEARCH_ALERTS, 'gap !== null || ', '', searches],
  'alerts: an alert ends before its late lines are examined': [SEARCH_ALERTS, 'isPending || ', '', late],
  'alerts: a backlog ends the alert of a search': [SEARCH_ALERTS, ' || recovering > 0', '', searches],
  'alerts: the alert of a late line ends at once': [
    SEARCH_ALERTS,
    ' || nowMs - alert.startsMs < WINDOW_MS',
    '',
    searches,
  ],
  "alerts: another sender's search alerts are adopted": [
    SEARCH_ALERTS,
    'alert.annotations.sender !== this.#wording.sender',
    'false',
    searches,
  ],
  'alerts: a late replica revives the alert of a search': [
    SEARCH_ALERTS,
    'this.#resolved.has(key)',
    'false',
    searches,
  ],
  'alerts: a search has any number of alerts': [SEARCH_ALERTS, 'own.size >= ALERTS_MAX', 'false', searches],
  'alerts: a lost permission ends the alerts of a search': [
    SEARCHES,
    'await matches.requireReadable()',
    'void 0',
    searches,
  ],
  'alerts: costly searches delay the others': [
    SEARCHES,
    'isSuspect ? this.#suspect :',
    'false ? this.#suspect :',
    searches,
  ],
  'alerts: runs of a slow search pile up': [SEARCHES, 'entry.isBusy = true', 'void entry', searches],
  'alerts: an outage is blamed on a search': [SEARCHES, 'isOwnFault || this.loggersWork', 'true', searches],
});
