// Node.js 26.14 added this function, and @types/node 26.6 lacks it.
declare module 'node:zlib' {
  function crc32c(data: string | NodeJS.ArrayBufferView, value?: number): number;
}
