// The version that metrics, the API and the CLI report.
import manifest from '../../package.json' with { type: 'json' };

export const VERSION = manifest.version;
