// What pods need to use the S3 server of s3-server.ts.
import { ACCESS_KEY, SECRET_KEY } from './s3-server.ts';

/** An address of this machine that pods can reach. The lab has one. */
export const S3_HOST = process.env.S3_HOST ?? (process.env.LAB ? '10.200.0.1' : '');

export const BUCKET_SECRET = {
  apiVersion: 'v1',
  kind: 'Secret',
  metadata: { name: 'bucket' },
  stringData: { AWS_ACCESS_KEY_ID: ACCESS_KEY, AWS_SECRET_ACCESS_KEY: SECRET_KEY },
};
