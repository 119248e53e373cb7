// Keeps dlog one process for whoever started it, although npm or a shell may stand in between.

const PARENT_CHECK_MS = 200;
/** A script of npm, or the command of npx, that runs dlog in the foreground. */
const FOREGROUND_SCRIPT = /^[^&]*\bdlog\b[^&]*$/;

/**
 * npm passes SIGINT and SIGTERM on to its script's shell, which dies of them and leaves dlog running. It passes on no other
 * signal. Either way dlog gets another parent, and takes that for SIGTERM.
 */
export function endWithNpm() {
  if (!FOREGROUND_SCRIPT.test(process.env.npm_lifecycle_script ?? '')) return;
  const parent = process.ppid;
  const timer = setInterval(() => {
    if (process.ppid === parent) return;
    clearInterval(timer);
    process.kill(process.pid, 'SIGTERM');
  }, PARENT_CHECK_MS).unref();
}
