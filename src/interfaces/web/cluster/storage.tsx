// How full the volumes are, how far back the logs reach, and which namespaces take the most space.
import type { TopicInfo, Volume } from '../../../common/contract/index.ts';
import { PODS_TOPIC, podPlaceOf } from '../../../common/contract/rbac.ts';
import { loggerNow } from '../api.ts';
import { exactMoment, size, span } from '../format.ts';
import { Bar, Fact, Head } from '../parts/tables.tsx';
import { isOfPods } from '../topics.ts';
import { searchOf, viewIn } from '../view.ts';
import { byName } from './members.ts';
import { cluster } from './state.ts';

const NAMESPACES_MAX = 5;

const sizeOf = ({ usage }: TopicInfo): number => usage?.storedBytes ?? 0;
export const bySize = (one: TopicInfo, other: TopicInfo): number => sizeOf(other) - sizeOf(one);
const ageOf = (ms: number): string => span(Math.max(1000, loggerNow() - ms));

export const TopicLink = ({ name, text }: { name: string; text: string }) => (
  <a href={searchOf({ ...viewIn(''), topic: name })}>{text}</a>
);

export function HistoryCell({ usage }: { usage: TopicInfo['usage'] }) {
  const oldest = usage?.oldestTime;
  return (
    <td class="number" title={oldest ? `Since ${exactMoment(oldest)}` : ''}>
      {oldest ? ageOf(oldest) : '–'}
    </td>
  );
}

/** Such as `shop`, or `prod/shop` in a remote cluster. */
function namespaceOf({ name }: TopicInfo): string {
  const { shared = name, namespace = '' } = podPlaceOf(name) ?? {};
  return (
    (shared === PODS_TOPIC ? '' : `${shared.slice(shared.indexOf('.') + 1)}/`) +
    (namespace || '(shared topic)')
  );
}

export function Storage() {
  const measured = cluster.topics.value?.filter((topic) => sizeOf(topic) > 0) ?? [];
  const volumes =
    cluster.status.value?.volumes?.toSorted((one, other) => byName(one.logger, other.logger)) ?? [];
  if (measured.length + volumes.length === 0) return null;
  const ofPods = measured.filter(isOfPods).sort(bySize);
  const summed = ofPods.length > 0 ? ofPods : measured;
  const total = summed.reduce((sum, topic) => sum + sizeOf(topic), 0);
  const oldestMs = summed.reduce((least, { usage }) => Math.min(least, usage?.oldestTime ?? least), Infinity);
  const what = ofPods.length > 0 ? 'pod logs' : 'records';
  return (
    <section id="storage" aria-labelledby="storage-title">
      <div class="title">
        <h2 id="storage-title">Storage</h2>
      </div>
      <div class="columns">
        <dl class="facts">
          <Fact name={`Stored ${what}`} value={size(total)} more="in the topics below" />
          <Fact
            name="History"
            value={Number.isFinite(oldestMs) ? ageOf(oldestMs) : '–'}
            more={`the age of the oldest ${what}`}
          />
          {volumes.map((volume) => (
            <VolumeFact key={volume.logger} {...volume} />
          ))}
        </dl>
        {ofPods.length > 0 && (
          <table id="namespaces">
            <thead>
              <tr>
                <Head>Largest namespaces</Head>
                <Head class="number" means="Size on the volume">
                  Size
                </Head>
                <Head class="share">Share</Head>
                <Head class="number" means="The age of the oldest line">
                  History
                </Head>
              </tr>
            </thead>
            <tbody>
              {ofPods.slice(0, NAMESPACES_MAX).map((topic) => (
                <tr key={topic.name}>
                  <th scope="row">
                    <TopicLink name={topic.name} text={namespaceOf(topic)} />
                  </th>
                  <td class="number">{size(sizeOf(topic))}</td>
                  <td class="share">
                    <Bar percent={(60 * sizeOf(topic)) / total} />
                    {`${Math.round((100 * sizeOf(topic)) / total)} %`}
                  </td>
                  <HistoryCell usage={topic.usage} />
                </tr>
              ))}
            </tbody>
          </table>
        )}
      </div>
    </section>
  );
}

/** The loggers decide when a volume is too full, because an ordinary one is kept well filled. */
function VolumeFact({ logger, sizeBytes, freeBytes }: Volume) {
  const codes = cluster.status.value?.warnings.filter((one) => one.logger === logger).map(({ code }) => code);
  const looks = codes?.includes('disk-full') ? 'bad' : codes?.includes('disk-filling') ? 'warn' : '';
  const percent = Math.round(100 * (1 - freeBytes / Math.max(1, sizeBytes)));
  return (
    <Fact
      name={`Volume of ${logger}`}
      value={`${looks && '⚠ '}${percent} % full`}
      class={`volume ${looks}`}
      more={`${size(freeBytes)} free of ${size(sizeBytes)}`}
    />
  );
}
