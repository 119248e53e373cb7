// Checks and cleans short texts that come from people and other machines.

/** Names of loggers and clusters. They are valid DNS labels, since a logger on Kubernetes has the name of its pod. */
export const ID = /^[a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?$/;

/** Control characters could change the terminal's state or forge lines, and direction marks could hide text. */
const UNSAFE = /[\p{Cc}\p{Zl}\p{Zp}\p{Bidi_Control}]/gu;
const UNSAFE_IN_LINES = /(?!\n)[\p{Cc}\p{Zl}\p{Zp}\p{Bidi_Control}]/gu;
const UNSAFE_IN_JSON = /[\x7f-\x9f\p{Zl}\p{Zp}\p{Bidi_Control}]/gu;
const PLACEHOLDER = '·';

/** Makes text safe to print on one line of a terminal. */
export const oneLine = (text: string): string => text.replaceAll(UNSAFE, PLACEHOLDER);

/** Like `oneLine`, but keeps line feeds. */
export const printableLines = (text: string): string => text.replaceAll(UNSAFE_IN_LINES, PLACEHOLDER);

/** Makes lines of JSON safe on a terminal, and keeps their values. JSON requires escapes only for the first 32 control characters. */
export const printableJson = (json: string): string =>
  json.replaceAll(UNSAFE_IN_JSON, (one) => `\\u${one.charCodeAt(0).toString(16).padStart(4, '0')}`);

export const jsonLine = (value: unknown): string => `${printableJson(JSON.stringify(value))}\n`;

/** Secret keys have slashes, and some tools take them in a query. */
const S3_SECRETS = /\bs3:\/\/(?:\S*@)?([^\s?'"]*)(?:\?[^\s'"]*)?/g;

/** Removes user names and passwords from the URLs in a text, for messages and logs. */
export const withoutUserInfo = (text: string): string =>
  text.replace(/(\w:\/\/)[^/?#\s,]*@/g, '$1').replace(S3_SECRETS, (_, rest: string) => `s3://${rest}`);

/** Names of topics, as in Kafka. */
export const TOPIC_NAME = /^(?!\.{1,2}$)[a-zA-Z0-9._-]{1,249}$/;

/** Without a password or a query, so that it can be shown. The prefix has only characters that every S3 server takes as they are. */
export const BUCKET_URL = /^s3:\/\/[a-z0-9][\w.-]{1,221}(\/(?!\.\.?(\/|$))[\w.=-]{1,100}){0,8}\/?$/;

export type TextOrBytes = string | Uint8Array;

/** With commas between thousands. */
export const grouped = (value: number): string => value.toLocaleString('en-US');
