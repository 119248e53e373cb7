// The body with which a topic is created or changed.
import { LoggerError } from '../../../common/errors.ts';
import { isObject } from '../../../common/lib/shapes.ts';
import type { SettingChanges } from '../../../storage/operations/index.ts';
import { fieldsOf } from './parameters.ts';

export interface TopicChange {
  readonly partitions?: number;
  readonly settings: SettingChanges;
}

/** Checks only the form: the service knows which values are possible. Throws invalid-request. */
export function topicChangeOf(body: Buffer): TopicChange {
  if (body.length === 0) return { settings: {} };
  const { partitions, settings = {} } = fieldsOf(body, ['partitions', 'settings']);
  if (partitions !== undefined && typeof partitions !== 'number')
    throw new LoggerError('invalid-request', 'the field "partitions" must be a number');
  if (!isObject(settings)) throw new LoggerError('invalid-request', 'the field "settings" must be an object');
  const texts = Object.entries(settings).map(([name, value]) => {
    if (value === null || typeof value !== 'object') return [name, value === null ? null : String(value)];
    throw new LoggerError(
      'invalid-request',
      `the setting ${JSON.stringify(name)} must be a string or a number`,
    );
  });
  return { ...(partitions !== undefined && { partitions }), settings: Object.fromEntries(texts) };
}
