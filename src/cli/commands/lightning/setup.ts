import { mkdir } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { type Command, InvalidArgumentError } from 'commander';
import { quoteShellArg } from '../../../core/shell-quote.ts';
import { formatLightningdArgs } from '../../../features/lightning/commands/node.ts';
import { computePin, generatePrivateKey } from '../../../features/lightning/identity.ts';
import { readLightningdConfig } from '../../../features/lightning/plugin/lightningd-config.ts';
import {
  findSettings,
  type PluginSettings,
  SETTINGS_FILE,
  writeSettings,
} from '../../../features/lightning/plugin/settings.ts';
import { PACKAGE_ROOT } from '../../../features/shared/package-root.ts';
import type { CliContext, CommandResult, HandlerFactory } from '../../command.ts';

interface Options {
  readonly node?: string;
  readonly replica?: Required<PluginSettings>['replica'];
  readonly aloneAfter?: number;
}

/** lightningd starts the file itself, wherever the links to it lie. */
const PLUGIN = join(PACKAGE_ROOT, 'dist/ledgerhold-lightning-plugin.js');

/** What systemd gives a service. The plugin runs with the first `node` in it. */
const SERVICE_PATH = ['/usr/local/sbin', '/usr/local/bin', '/usr/sbin', '/usr/bin', '/sbin', '/bin'];

export function setupVerb(command: Command, act: HandlerFactory): void {
  command
    .description('make this node’s key and the settings of the plugin, and say what is left to do')
    .option('--node <name>', 'the name under which the replica keeps this node (default: lightning)')
    .option('--replica <host:port=pin>', 'where the replica is, and its pin, as it prints them', replicaOf)
    .option('--alone-after <seconds>', 'go on without the replica after so long; 0: always wait (default)', seconds)
    .argument('[lightningd...]', 'after `--`: the arguments of lightningd')
    .action(act<Options>(setup));
}

function replicaOf(text: string): Options['replica'] {
  const [, host = '', port, pin = ''] = /^\[?(.+?)\]?:(\d{1,5})=([0-9a-f]{64})$/.exec(text) ?? [];
  if (host === '') throw new InvalidArgumentError('it is HOST:PORT=PIN, as the replica prints it.');
  return { host, port: Number(port), pin };
}

function seconds(text: string): number {
  if (!/^\d{1,6}$/.test(text)) throw new InvalidArgumentError('it is a number of seconds.');
  return Number(text);
}

/** Run again, it keeps the key and changes only what is named. */
export async function setup(
  shell: CliContext,
  { node, replica, aloneAfter }: Options,
  args: readonly string[],
): Promise<CommandResult> {
  const { folder, file } = await readLightningdConfig({ args, cwd: shell.cwd, home: shell.env['HOME'] ?? shell.cwd });
  // As lightningd makes it, if this is before its first start.
  await mkdir(folder, { recursive: true, mode: 0o700 });
  const present = (await findSettings(folder)) ?? { node: 'lightning', key: generatePrivateKey(), lease: 1 };
  const { spool, ...others } = {
    ...present,
    ...(node !== undefined && { node }),
    ...(replica !== undefined && { replica }),
  };
  const alone = aloneAfter === undefined ? spool : { megabytes: 1000, ...spool, afterSeconds: aloneAfter };
  const settings: PluginSettings = {
    ...others,
    ...(alone !== undefined && alone.afterSeconds > 0 && { spool: alone }),
  };
  await writeSettings(folder, settings);
  const pin = computePin(settings.key);
  const line = `important-plugin=${PLUGIN}`;
  const words = formatLightningdArgs(args);
  const { replica: before } = present;
  const isReplaced = before !== undefined && (before.pin !== settings.replica?.pin || present.node !== settings.node);
  const steps = [
    ...(isReplaced
      ? [
          [
            `Stop the replica that was at ${before.host}:${before.port}, and remove what it keeps of ${present.node}, unless that is another node’s.`,
            'From the next change on that is an old state: a restore from it would lose the funds of the channels.',
          ],
        ]
      : []),
    [
      'On the machine of the replica, start it with this option. It prints its address and pin:',
      `ledgerhold lightning replica --node ${quoteShellArg(settings.node)}=${pin}`,
    ],
    ...(settings.replica === undefined
      ? [['Here, name it:', `ledgerhold lightning setup --replica HOST:PORT=PIN${words}`]]
      : []),
    [`Add this line to ${file}:`, line],
    ['If the node has a database already: stop it, and send that once:', `ledgerhold lightning snapshot${words}`],
    [
      'If systemd starts lightningd, run `systemctl edit lightningd` and add these lines. They let the plugin find and run Node.js:',
      '[Service]',
      `Environment="PATH=${[...new Set([dirname(process.execPath), ...SERVICE_PATH])].join(':')}"`,
      `ExecStartPre=${process.execPath} ${join(PACKAGE_ROOT, 'dist/ledgerhold.js')} lightning check${words}`,
      'MemoryDenyWriteExecute=no',
    ],
  ];
  return {
    exit: 0,
    code: 'WRITTEN',
    data: { file: join(folder, SETTINGS_FILE), node: settings.node, pin, replica: settings.replica ?? null, line },
    text: [
      `Wrote ${join(folder, SETTINGS_FILE)}. What is left to do:`,
      ...steps.flatMap(([what, ...lines], at) => [`${at + 1}. ${what}`, ...lines.map((each) => `     ${each}`)]),
    ],
  };
}
