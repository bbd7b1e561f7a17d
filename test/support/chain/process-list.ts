/** As /proc has them. */
export const encodeWords = (words: readonly string[]): string =>
  Buffer.from(words.map((word) => `${word}\0`).join('')).toString('base64');

/** What `LIST_PROCESSES_SCRIPT` prints for processes of one user, each of which has started the next. */
export function formatProcessList(commands: readonly (readonly string[])[], uid: number): string {
  const ids = `\t${uid}`.repeat(4);
  const describe = (argv: readonly string[], at: number) =>
    `Name:\tx\nPid:\t${at + 1}\nPPid:\t${at}\nUid:${ids}\nGid:${ids}\nCmdline: ${encodeWords(argv).replaceAll(/.{76}/g, '$& ')}\n`;

  return commands.map(describe).join('');
}
