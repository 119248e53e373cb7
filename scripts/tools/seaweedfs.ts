// SeaweedFS, the S3 server of the tests.
import { findTool } from '../../src/tools/local-cluster/tools/tool.ts';
import { condaSource } from './conda.ts';

export const findSeaweedfs = (): Promise<string> =>
  findTool({
    command: 'weed',
    variable: 'WEED_BIN',
    install: 'SeaweedFS (https://github.com/seaweedfs/seaweedfs)',
    sources: [condaSource('seaweedfs', '4.18', 'weed')],
  });
