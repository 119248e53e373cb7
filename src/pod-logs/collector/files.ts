// The collector's view of the node's log files. node-files.ts has the real one, and the simulation another.

export interface OpenFile {
  readonly inode: number;
  readonly isCompressed: boolean;
  /**
   * Gives fewer bytes only at the end of the file. They are valid until the next read of any file. Null means that a compressed file has
   * not reached the offset yet, and needs another call.
   */
  read(offset: number, length: number): Buffer | null;
  stat(): { readonly sizeBytes: number; readonly isDeleted: boolean };
  close(): void;
}

/** A missing file or directory is no error. */
export interface Files {
  list(directory: string): readonly string[];
  stat(
    path: string,
  ): { readonly inode: number; readonly sizeBytes: number; readonly modifiedMs: number } | null;
  open(path: string): OpenFile | null;
  /** The paths of the earlier files of a log, oldest first and without `.gz`. */
  rotationsOf(path: string): readonly string[];
}

/** The kubelet appends a time when it rotates a file, and `.gz` at the next rotation. The groups are the log's name and that time. */
export const KUBELET_NAME = /^(\d+\.log)(?:(\.\d{8}-\d{6})(?:\.gz)?)?$/;
