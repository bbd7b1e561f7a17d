/** One option of a command line, with the values that belong to it. */
export interface CommandLineOption {
  /** As it was written, such as `--cache` or `-cache`. Empty for arguments before the first option. */
  readonly flag: string;
  /** The flag as `toOptionName` returns it. */
  readonly name: string;
  readonly values: readonly string[];
  /** The original arguments. */
  readonly words: readonly string[];
}

/** The name that all spellings of an option share: `--datadir.ancient` and `DATADIR_ANCIENT` give `datadir-ancient`. */
export const toOptionName = (spelling: string): string =>
  spelling.replace(/^-+/, '').replaceAll(/[._]/g, '-').toLowerCase();

/** A negative number is a value. */
const isFlag = (word: string): boolean => /^-(?!\d)/.test(word);

export function splitOptions(args: readonly string[]): CommandLineOption[] {
  const groups: string[][] = [];
  for (const word of args) {
    const current = groups.at(-1);
    if (current === undefined || isFlag(word)) groups.push([word]);
    else current.push(word);
  }

  return groups.map((words) => {
    const [first = '', ...following] = words;
    if (!isFlag(first)) return { flag: '', name: '', values: words, words };

    const [flag = '', attached] = first.split(/=(.*)/s);
    const values = attached === undefined ? following : [attached, ...following];
    return { flag, name: toOptionName(flag), values, words };
  });
}
