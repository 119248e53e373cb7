// Runs before `npm start`, whose command needs a POSIX shell. Windows' own shell would only say that it does not know `exec`.
const EXIT_UNAVAILABLE = 69;

if (process.platform === 'win32') {
  process.stderr.write(
    'npm start needs Linux or macOS. On Windows, use WSL: run `wsl --install`, then clone the project and run `npm ci` inside it.\n',
  );
  process.exitCode = EXIT_UNAVAILABLE;
}
