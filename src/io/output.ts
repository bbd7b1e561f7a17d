import { fstatSync, writeSync } from 'node:fs';

type Done = (error?: Error | null) => void;

/** Standard output or error of this process. After `through`, everything is written, and the process may end. */
export interface Output {
  readonly isTTY: boolean;
  write(text: string, done?: Done): void;
  /**
   * Resolves when everything was written, or the reader has gone, as with `| head`. Resolves to an error if output was
   * lost for another reason, such as a full disk.
   */
  through(): Promise<Error | undefined>;
}

export function output(stream: NodeJS.WriteStream & { readonly fd: number }): Output {
  let lost: Error | undefined;
  const lose = (error: NodeJS.ErrnoException) => {
    if (error.code !== 'EPIPE') lost ??= error;
  };
  // Without a listener, a reader that closes early would end the process.
  stream.on('error', lose);
  const isFile = fstatSync(stream.fd).isFile();
  const write = (text: string, done: Done = () => {}) => {
    if (isFile) done(writeWhole(stream.fd, text, lose));
    else stream.write(text, done);
  };
  return {
    isTTY: stream.isTTY === true,
    write,
    through: async () => {
      await new Promise<void>((resolve) => write('', () => resolve()));
      return lost;
    },
  };
}

/** Writes everything, or fails. Node's stream counts a partial write on a full disk as done. */
function writeWhole(fd: number, text: string, lose: (error: Error) => void): Error | undefined {
  try {
    for (let rest = Buffer.from(text); rest.length > 0; ) rest = rest.subarray(writeSync(fd, rest));
    return undefined;
  } catch (error) {
    if (!(error instanceof Error)) throw error;
    lose(error);
    return error;
  }
}
