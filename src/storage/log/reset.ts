// Resetting the log: everything is deleted, and the log continues, empty, at an offset that the leader gives. The steps
// in between leave files that are neither the old log nor the new one, so the request is first stored durably, in full.
// From then on it is always completed, by this process or by the next one at its start, as often as necessary.

import { LoggerError } from '../../common/errors.ts';
import { inTurns } from '../../common/lib/turns.ts';
import { isNoSpace } from './disk/disk.ts';
import { RESET_FILE, writeWhole } from './disk/files.ts';
import type { LogParts } from './parts.ts';
import { checkRequest, encodeRequest, type ResetRequest, replaceLog } from './recovery/staged-reset.ts';
import { decodingOf } from './tables/snapshot.ts';

/** Implements `Log.reset`. Rejects with RefusedError or `disk-full`, with nothing changed. */
export function reset(parts: LogParts, request: ResetRequest): Promise<void> {
  const { disk, directory, content, files, mark, format, reader, writer } = parts;
  return writer.truncationTurn(async () => {
    const decoded = await inTurns(decodingOf(request.snapshot));
    const tables = checkRequest(request, decoded, writer.commit);
    format.raise(tables.topics.format);
    try {
      await format.store();
      await writeWhole(disk, directory, RESET_FILE, encodeRequest(request));
    } catch (error) {
      if (!isNoSpace(error)) throw error;
      throw new LoggerError('disk-full', 'no space to restart the log', { cause: error });
    }
    await files.close();
    reader.isResetting = true;
    await reader.closeIdleFiles();
    await replaceLog(disk, directory, request, (values) => mark.save(values));
    content.restart(request.first, request.epochs, tables);
    reader.isResetting = false;
    reader.damage = null;
    writer.followReset();
    await writer.measureSpace();
  });
}
