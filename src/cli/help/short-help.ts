import { type Command, Help, type Option } from 'commander';

/** Makes a command's help describe only the `common` options, and list the names of the others. `--verbose` describes all. */
export function shortenHelp(command: Command, common: readonly string[]): void {
  const isCommon = (option: Option): boolean => common.includes(option.name());
  command.configureHelp({
    ...command.configureHelp(),
    formatHelp: (_, full) => {
      if (command.optsWithGlobals()['verbose'] === true) return Help.prototype.formatHelp.call(full, command, full);
      const options = full.visibleOptions(command);
      const short = Object.assign(new Help(), {
        helpWidth: full.helpWidth,
        minWidthToWrap: full.minWidthToWrap,
        visibleOptions: () => options.filter(isCommon),
      });
      const others = options.filter((option) => !isCommon(option) && option.name() !== 'help');
      const groups = full.groupItems(others, others, () => 'General:');
      const lines = [...groups].map(([heading, group]) => `${heading} ${group.map(({ long }) => long).join(' ')}`);
      const width = (full.helpWidth ?? 80) - '    '.length;
      return [
        short.formatHelp(command, short),
        'More options, which `--help --verbose` describes:',
        ...lines.map((line) => `  ${full.boxWrap(line, width).replaceAll('\n', '\n    ')}`),
        '',
      ].join('\n');
    },
  });
}
