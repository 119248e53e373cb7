// The public face of the load generator, with which `dlog bench` and `npm run bench` measure. `dlog load` and the producer share its pace.
export { type Load, LoadGenerator } from './generator.ts';
export { Pace } from './pace.ts';
export { paced } from './pacer.ts';
export {
  Acknowledged,
  type Checked,
  LOAD_PRODUCERS_MAX,
  LOAD_RECORD_BYTES_MIN,
  numberAt,
  originOf,
  Payload,
  readBack,
} from './records.ts';
