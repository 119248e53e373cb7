// The programs that tests need but cannot fetch, and the packages that bring them on Debian and Ubuntu.
import { existsSync } from 'node:fs';
import { delimiter, join } from 'node:path';

interface Installed {
  /** Any one of them is enough. */
  readonly commands: readonly string[];
  /** None if the distribution's version is too old, or the cluster's owner provides the program. */
  readonly packages: readonly string[];
}

const TOOLS = {
  Alertmanager: { commands: ['prometheus-alertmanager'], packages: ['prometheus-alertmanager'] },
  BusyBox: { commands: ['busybox'], packages: ['busybox'] },
  // Ubuntu has Chromium only as a snap, and GitHub's runners have Chrome.
  Chromium: {
    commands: ['chromium-headless-shell', 'google-chrome'],
    packages: ['chromium-headless-shell', 'fonts-dejavu-core'],
  },
  Docker: { commands: ['docker'], packages: [] },
  'docker-registry': { commands: ['docker-registry'], packages: ['docker-registry'] },
  fish: { commands: ['fish'], packages: ['fish'] },
  Go: { commands: ['go'], packages: [] },
  HAProxy: { commands: ['haproxy'], packages: ['haproxy'] },
  JDK: { commands: ['javac'], packages: [] },
  kcat: { commands: ['kcat'], packages: ['kcat'] },
  Kubernetes: { commands: ['kubectl'], packages: [] },
  Maven: { commands: ['mvn'], packages: [] },
  pip: { commands: ['pip3'], packages: [] },
  Rust: { commands: ['rustc'], packages: [] },
  Skaffold: { commands: ['skaffold'], packages: [] },
  Skopeo: { commands: ['skopeo'], packages: ['skopeo'] },
  'syslog-ng': { commands: ['syslog-ng'], packages: ['syslog-ng-core', 'syslog-ng-mod-http'] },
  zsh: { commands: ['zsh'], packages: ['zsh'] },
} as const satisfies Record<string, Installed>;

export type Tool = keyof typeof TOOLS;

/** The packages of the tools that `path` lacks. */
export function missingPackages(tools: readonly Tool[], path: string): string[] {
  const isOnPath = (command: string): boolean =>
    path.split(delimiter).some((directory) => existsSync(join(directory, command)));
  const missing = [...new Set(tools)].filter((tool) => !TOOLS[tool].commands.some(isOnPath));
  return missing.flatMap((tool) => TOOLS[tool].packages);
}
