/** A command in backticks, or on a line of its own. */
const COMMAND = /`ledgerhold [^`\n]+`|^ +ledgerhold [a-z].*$/gm;

/** A command that names its source, or takes no stack. */
const IS_COMPLETE =
  / --(?:stack|config|vault|help|version)\b|ledgerhold (?:serve|member|demo|init(?! --page| --retained))\b/;

const FETCHED_CONFIG = /\S*\bstacks\b[^\s/]*\/[^\s/]+\.yaml/g;

/** With `--stack`, throws if an advised command lacks that option, or if the output names the fetched copy of the config. */
export function assertAdviceNamesStack(
  args: readonly string[],
  { stdout, stderr }: Readonly<Record<'stdout' | 'stderr', string>>,
): void {
  if (!args.includes('--stack')) return;
  // In JSON, only a remedy is advice.
  const results = args.includes('--json') ? (stdout.match(/"remedy":"(?:[^"\\]|\\.)*"/g) ?? []) : [stdout];
  const commands = [...results, stderr].join('\n').match(COMMAND) ?? [];
  const faults = [
    ...commands.filter((command) => !IS_COMPLETE.test(command)),
    ...(`${stdout}\n${stderr}`.match(FETCHED_CONFIG) ?? []),
  ];
  if (faults.length > 0) throw new Error(`With --stack, \`${args.join(' ')}\` printed: ${faults.join(', ')}`);
}
