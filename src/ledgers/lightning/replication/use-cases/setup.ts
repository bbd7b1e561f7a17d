import { existsSync } from 'node:fs';
import { mkdir } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { getErrorMessage } from '#core/errors.ts';
import { describeSchemaError } from '#core/parsing/schema-error.ts';
import { REQUIRED_OPTION } from '#core/replication/lightning-option.ts';
import { quoteShellArg } from '#core/text/shell-quote.ts';
import type { BaseContext } from '#features/shared/context.ts';
import { PACKAGE_ROOT } from '#features/shared/system/package-root.ts';
import { UsageError } from '#features/shared/usage-error.ts';
import { getLastOptionValue, type LightningdConfig } from '#protocols/lightning/lightningd-config.ts';
import { computePublicKeyPin, generatePrivateKey } from '../identity.ts';
import { PluginSettings, readSettingsIfPresent, SETTINGS_FILE, writeSettings } from '../plugin/settings.ts';
import { isPostgresWallet } from '../wallet/address.ts';
import { findContainerProblem } from './container.ts';
import { formatLightningdArgsSuffix, loadLightningdConfig, type NodeRequest } from './local-node.ts';
import { requirePlugin } from './require-plugin.ts';

/** The Linux archive has a launcher that uses its own Node.js. */
export const findPluginPath = (packageRoot: string): string =>
  existsSync(join(packageRoot, 'node/bin/node'))
    ? join(packageRoot, '../../bin/ledgerhold-lightning-plugin')
    : join(packageRoot, 'dist/ledgerhold-lightning-plugin.js');

export const PLUGIN_PATH = findPluginPath(PACKAGE_ROOT);
export const PLUGIN_LINE = `important-plugin=${PLUGIN_PATH}`;

/** The default PATH of a systemd service. The plugin runs with the first `node` in it. */
const SERVICE_PATH = ['/usr/local/sbin', '/usr/local/bin', '/usr/sbin', '/usr/bin', '/sbin', '/bin'];

/** Settings that are absent do not change. */
export interface PluginSetupRequest extends NodeRequest {
  readonly node?: string;
  readonly replica?: PluginSettings['replica'];
  /** Seconds after which the node continues without its replica. 0: it always waits. */
  readonly aloneAfter?: number;
  /** `installPlugin` does the steps that it can, so they are not listed. */
  readonly install?: boolean;
  /** `installPlugin` may stop lightningd. */
  readonly stop?: boolean;
}

export interface PluginSetup {
  /** The settings file. */
  readonly file: string;
  readonly node: string;
  /** The pin of the node's key. */
  readonly pin: string;
  readonly replica: PluginSettings['replica'];
  /** The line for lightningd's config. */
  readonly line: string;
  /** What remains to be done. Each step is an instruction, followed by commands or details. */
  readonly steps: readonly (readonly string[])[];
}

export function assertReplicable(wallet: string | undefined): void {
  if (isPostgresWallet(wallet))
    throw new UsageError(
      'the database is in PostgreSQL, and lightningd does not tell a plugin what it changes there',
      'Give PostgreSQL a synchronous standby on another machine instead. Nothing was changed.',
    );
}

/** Writes the plugin's settings. Generates the node's key the first time, and keeps it afterwards. */
export async function setUpPlugin(ctx: BaseContext, request: PluginSetupRequest): Promise<PluginSetup> {
  const config = await loadLightningdConfig(ctx, request.args);
  const { folder, file: configFile, options } = config;
  assertReplicable(getLastOptionValue(options, 'wallet'));
  // The mode that lightningd gives the folder at its first start.
  await mkdir(folder, { recursive: true, mode: 0o700 });
  const present = (await readSettingsIfPresent(folder)) ?? { node: 'lightning', key: generatePrivateKey(), lease: 1 };
  const settings = mergeSettings(present, request);
  // Neither the plugin nor the next `setup` could read such a file.
  const { error } = PluginSettings.safeParse(settings);
  if (error !== undefined)
    throw new UsageError(
      `the settings are not valid: ${describeSchemaError(error)}`,
      'Correct the option. Nothing was changed.',
    );
  await writeSettings(folder, settings);
  if (request.install !== true) {
    await warnOfContainer(ctx, folder);
    await requireInstalledPlugin(ctx, config);
  }
  return {
    file: join(folder, SETTINGS_FILE),
    node: settings.node,
    pin: computePublicKeyPin(settings.key),
    replica: settings.replica,
    line: PLUGIN_LINE,
    steps: listSetupSteps(present, settings, configFile, request),
  };
}

async function warnOfContainer(ctx: BaseContext, folder: string): Promise<void> {
  const problem = await findContainerProblem(folder, PLUGIN_PATH);
  if (problem !== undefined) ctx.report({ type: 'warning', message: `${problem.message}. ${problem.remedy}` });
}

/** A config that cannot be written, as on NixOS, is left to the printed steps. */
async function requireInstalledPlugin(ctx: BaseContext, config: LightningdConfig): Promise<void> {
  try {
    if (await requirePlugin(config, ctx.childEnv))
      ctx.report({ type: 'progress', message: 'The config of lightningd keeps it from starting without the plugin.' });
  } catch (error) {
    ctx.report({ type: 'warning', message: `\`${REQUIRED_OPTION}\` was not added: ${getErrorMessage(error)}` });
  }
}

function mergeSettings(
  existingSettings: PluginSettings,
  { node, replica, aloneAfter }: PluginSetupRequest,
): PluginSettings {
  const { spool: before, ...others } = existingSettings;
  const spool = aloneAfter === undefined ? before : { megabytes: 1000, ...before, afterSeconds: aloneAfter };
  return {
    ...others,
    ...(node !== undefined && { node }),
    ...(replica !== undefined && { replica }),
    ...(spool !== undefined && spool.afterSeconds > 0 && { spool }),
  };
}

function listSetupSteps(
  previousSettings: PluginSettings,
  newSettings: PluginSettings,
  configFile: string,
  { args, install }: PluginSetupRequest,
): string[][] {
  const argv = formatLightningdArgsSuffix(args);
  const { replica: before } = previousSettings;
  const isReplaced =
    before !== undefined && (before.pin !== newSettings.replica?.pin || previousSettings.node !== newSettings.node);
  const manual = [
    [
      newSettings.replica === undefined
        ? 'On the second machine, start the replica. It prints its address and pin (key fingerprint):'
        : 'On the second machine, make sure that the replica runs with this option:',
      `ledgerhold lightning replica --node ${quoteShellArg(newSettings.node)}=${computePublicKeyPin(newSettings.key)}`,
    ],
    ...(newSettings.replica === undefined
      ? [
          [
            'On this machine, give the address and pin that the replica printed:',
            `ledgerhold lightning setup --replica HOST:PORT=PIN${argv}`,
          ],
        ]
      : []),
    [
      `Make sure that ${configFile} has these lines, and names no other copy of the plugin. With the second, lightningd cannot start without the plugin:`,
      PLUGIN_LINE,
      REQUIRED_OPTION,
    ],
    ['If the node already has a database, stop lightningd and send it:', `ledgerhold lightning snapshot${argv}`],
    [
      'If systemd starts lightningd, run `systemctl edit lightningd` and add these lines. They check the database before each start, and let the plugin run Node.js:',
      ...listUnitLines(args),
    ],
  ];
  return [
    ...(isReplaced
      ? [
          [
            `Stop the replica that was at ${before.host}:${before.port}, and remove its copy of ${previousSettings.node}, unless that belongs to another node.`,
            'After the next change, that copy is an old state: a restore from it would lose the funds of the channels.',
            'The backups still lead to it. Once lightningd runs, `serve` takes a new one; without `serve`, run `ledgerhold backup`.',
          ],
        ]
      : []),
    ...(install === true ? [] : manual),
  ];
}

export const listUnitLines = (args: readonly string[]): string[] => [
  '[Service]',
  `Environment="PATH=${[...new Set([dirname(process.execPath), ...SERVICE_PATH])].join(':')}"`,
  `ExecStartPre=${[process.execPath, join(PACKAGE_ROOT, 'dist/ledgerhold.js')].map(quoteShellArg).join(' ')} lightning check${formatLightningdArgsSuffix(args)}`,
  'TimeoutStartSec=infinity',
  'Restart=on-failure',
  'MemoryDenyWriteExecute=no',
];
