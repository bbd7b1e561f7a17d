import { fstatSync, writeSync } from 'node:fs';

type Done = (error?: Error | null) => void;

/** Standard output or error of this process. Await `flush` before exiting, so that no output is lost. */
export interface Output {
  readonly isTTY: boolean;
  readonly columns: number;
  readonly rows: number;
  write(text: string | Uint8Array, done?: Done): void;
  /**
   * Resolves when everything was written, or the reader has gone, as with `| head`. Resolves to an error if output was
   * lost for another reason, such as a full disk.
   */
  flush(): Promise<Error | undefined>;
}

export function createFlushableOutput(stream: NodeJS.WriteStream & { readonly fd: number }): Output {
  let writeError: Error | undefined;
  const recordWriteError = (error: NodeJS.ErrnoException) => {
    if (error.code !== 'EPIPE') writeError ??= error;
  };
  // Without a listener, a reader that closes early would end the process.
  stream.on('error', recordWriteError);
  const isFile = fstatSync(stream.fd).isFile();
  const write = (text: string | Uint8Array, done: Done = () => {}) => {
    if (isFile) done(writeAllSync(stream.fd, text, recordWriteError));
    else stream.write(text, done);
  };
  return {
    isTTY: stream.isTTY === true,
    // A terminal can be resized.
    get columns() {
      return stream.columns;
    },
    get rows() {
      return stream.rows;
    },
    write,
    flush: async () => {
      await new Promise<void>((resolve) => write('', () => resolve()));
      return writeError;
    },
  };
}

/** Writes everything, or fails. Node's stream counts a partial write on a full disk as done. */
function writeAllSync(
  fd: number,
  text: string | Uint8Array,
  recordWriteError: (error: Error) => void,
): Error | undefined {
  try {
    for (let rest = Buffer.from(text); rest.length > 0;) rest = rest.subarray(writeSync(fd, rest));
    return undefined;
  } catch (error) {
    if (!(error instanceof Error)) throw error;
    recordWriteError(error);
    return error;
  }
}
