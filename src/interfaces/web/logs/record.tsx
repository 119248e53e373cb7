// One record in a dialog. The page's address names it (#offset=123 or #topic=orders&partition=2&offset=123), so that it can be sent to others
// and the browser's Back button works.
import { useSignal } from '@preact/signals';
import { useLayoutEffect, useMemo } from 'preact/hooks';
import { leaveDialog } from '../address.ts';
import { messageOf, type Place, readRecord, type StoredRecord } from '../api.ts';
import { counted, exactMoment, laidOut } from '../format.ts';
import { copy, copyLink } from '../link.ts';
import { Dialog } from '../parts/dialog.tsx';
import { useDraft } from '../parts/hooks.ts';
import { Fact, Scroll } from '../parts/tables.tsx';
import { addressOf } from '../view.ts';

/** A browser takes many seconds to lay out megabytes of text. */
const SHOWN_CHARACTERS_MAX = 1_048_576;

interface Found {
  readonly address: string;
  readonly record?: StoredRecord;
  readonly problem?: string;
  /** The offset of the next record, if compaction has removed this one. */
  readonly next?: number;
}

async function find(place: Place): Promise<Found> {
  const address = addressOf(place);
  try {
    const record = await readRecord(place);
    if (record === null) return { address, problem: 'This record does not exist yet.' };
    if (record.offset === place.offset) return { address, record };
    return {
      address,
      problem: `Compaction has removed this record. The next one is ${record.offset}.`,
      next: record.offset,
    };
  } catch (error) {
    return { address, problem: messageOf(error) };
  }
}

export function RecordDialog({ place }: { place: Place }) {
  const { topic, partition, offset } = place;
  const address = addressOf(place);
  const found = useSignal<Found | null>(null);
  const note = useDraft(() => '', [address]);
  useLayoutEffect(() => {
    let isWanted = true;
    void find(place).then((one) => {
      if (isWanted) found.value = one;
    });
    return () => {
      isWanted = false;
    };
  }, [address]);
  // The former record stays until the next has arrived, so that the links do not move under the pointer.
  const { record, problem, next } = found.value ?? {};
  const isCurrent = found.value?.address === address;
  const value = record?.value ?? record?.base64 ?? '';
  const isCut = value.length > SHOWN_CHARACTERS_MAX;
  const json = useMemo(() => (isCut ? null : laidOut(record?.value)), [record]);
  return (
    <Dialog id="record" onClose={leaveDialog}>
      <div class="title">
        <h2 id="record-title">{`Record ${offset}${topic === null ? '' : ` of ${topic}`}${partition === 0 ? '' : `, partition ${partition}`}`}</h2>
        <div class="actions">
          <a class="action" href={`${address}&context`}>
            Surrounding lines
          </a>
          <a class="action" href={addressOf({ ...place, offset: Math.max(0, offset - 1) })}>
            ‹ Earlier
          </a>
          <a class="action" href={addressOf({ ...place, offset: (isCurrent && next) || offset + 1 })}>
            Later ›
          </a>
        </div>
      </div>
      <p id="record-error" class="error" role="alert">
        {problem}
      </p>
      <dl id="record-facts">{record && <Facts record={record} isJson={json !== null} />}</dl>
      <Scroll id="record-value" label="Value">
        <pre>{json ?? value.slice(0, SHOWN_CHARACTERS_MAX)}</pre>
      </Scroll>
      <div class="actions">
        <p id="record-note" class="quiet small" role="status">
          {note.value || (isCut && 'Only the beginning is shown. “Copy value” copies the whole value.')}
        </p>
        <button
          type="button"
          disabled={!isCurrent || record === undefined}
          onClick={() => {
            note.value = copy(value, 'Value copied.');
          }}
        >
          Copy value
        </button>
        <button
          type="button"
          onClick={() => {
            note.value = copyLink(address);
          }}
        >
          Copy link
        </button>
        <button type="button" class="primary" autofocus onClick={leaveDialog}>
          Close
        </button>
      </div>
    </Dialog>
  );
}

function Facts({ record, isJson }: { record: StoredRecord; isJson: boolean }) {
  const { timestamp, createTime = -1, epoch, key, keyBase64, headers = [] } = record;
  const named = headers.map((header) => `${header.key}: ${header.value ?? header.base64 ?? 'no value'}`);
  return (
    <>
      <Fact name="Time" value={`${exactMoment(timestamp)} · ${new Date(timestamp).toISOString()}`} />
      {createTime >= 0 && <Fact name="Created" value={exactMoment(createTime)} />}
      <Fact name="Epoch" value={String(epoch)} />
      <Fact name="Key" value={key ?? (keyBase64 === undefined ? 'none' : `${keyBase64} (base64)`)} />
      <Fact name="Headers" value={named.join('\n') || 'none'} />
      <Fact name="Value" value={kindOf(record, isJson)} />
    </>
  );
}

function kindOf({ value, base64 }: StoredRecord, isJson: boolean): string {
  if (base64 !== undefined) return `${counted(atob(base64).length, 'byte')}, binary: shown as base64`;
  if (typeof value !== 'string') return 'none';
  return `${counted(new TextEncoder().encode(value).length, 'byte')}${isJson ? ', JSON' : ''}`;
}
