// The commands that prepare the data directory of a stopped logger: dlog restore and dlog unquarantine.
import { randomUUID } from 'node:crypto';
import { resolve } from 'node:path';
import { confirm, yesOption } from '../confirm.ts';
import type { CommandContext } from '../context.ts';
import { example, examples, type OptionsOf, type Parent, runs } from '../definition.ts';
import { bucketUrl, id } from '../option-values.ts';
import { jsonLine, line } from '../output.ts';
import { restoreFromBucket } from './bucket.ts';

const restoreCommand = (dlog: Parent) =>
  dlog
    .command('restore')
    .summary('prepare a restored data directory for a logger')
    .description(
      'Gives a new identity (uid) to a data directory that was restored from a backup or snapshot, and keeps its log. Without a new identity, the cluster would mistake the copy for the logger that it was copied from. The directory must not be in use by a logger. A logger that starts from the directory is a new member, and counts towards the majority once it has caught up. On a terminal, dlog asks for confirmation. With --from, prepares a new data directory instead, so that a new cluster started from such directories restores that backup.',
    )
    .argument('<dir>', 'the data directory')
    .option('--from <url>', 'the URL of a bucket, of a log in it, or of one backup', bucketUrl)
    .addOption(yesOption())
    .addHelpText(
      'after',
      examples('dlog restore /var/lib/distributed-logger', 'dlog restore --from s3://my-bucket/logs ./data'),
    );

type RestoreOptions = OptionsOf<typeof restoreCommand>;

export function addRestoreCommands(dlog: Parent): void {
  runs(restoreCommand(dlog), { act: restore, roles: [] });
  runs(
    dlog
      .command('unquarantine')
      .summary('restore an intact log from quarantine')
      .description(
        'Checks a log that a logger has moved to quarantine, moves it back, and restores the identity (uid) that the other members know. The log that the logger created in the meantime is kept in a folder named replaced-UID. The directory must not be in use by a logger. If the quarantined log is damaged, it stays in quarantine.',
      )
      .argument('<dir>', 'the data directory')
      .argument('<id>', 'the logger that the directory belongs to', id)
      .addHelpText('after', example('dlog unquarantine /var/lib/distributed-logger logger-1')),
    { act: unquarantine, roles: [] },
  );
}

async function restore(context: CommandContext<RestoreOptions>, directory: string): Promise<void> {
  const { invocation, terminal } = context;
  const { from } = invocation.options;
  if (from !== undefined) return await restoreFromBucket(context, directory, from);
  // Imported here because no other command needs the storage code.
  const { NodeDisk, renewIdentity } = await import('../../storage/log/index.ts');
  const { formerUid, uid } = await renewIdentity({
    disk: new NodeDisk(),
    directory,
    randomUuid: randomUUID,
    approve(state) {
      // The directory does not record its cluster's name, but the address shows it.
      const member = state.value.members.find((one) => one.uid === state.uid);
      const owner = member ? `${member.id} at ${member.peer}` : 'a logger that was not a member';
      const effects = [
        `replace the uid ${state.uid} of ${owner}, and keep its log`,
        'make it a new member, which has no vote until it has caught up with a leader',
      ];
      return confirm(context, { where: `${resolve(directory)} on this machine`, effects });
    },
  });
  if (invocation.json) terminal.out(jsonLine({ directory, formerUid, uid }));
  else
    terminal.out(
      line(
        `${directory} has the new uid ${uid} instead of ${formerUid}. A logger can start with it as a new member.`,
      ),
    );
}

async function unquarantine(
  { invocation, terminal }: CommandContext,
  directory: string,
  id: string,
): Promise<void> {
  const log = await import('../../storage/log/index.ts');
  const taken = await log.unquarantine({ disk: new log.NodeDisk(), directory, id });
  if (invocation.json) terminal.out(jsonLine({ directory, ...taken }));
  else
    terminal.out(
      `${directory} has the log from ${taken.folder} again, and the uid ${taken.uid} of ${id}. It counts in elections together with all other members, or once it has caught up with a leader.\n`,
    );
}
