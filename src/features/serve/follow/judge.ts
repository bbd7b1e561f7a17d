/** Decides whether this process can take up an edited config, without a request to the vault. */

import { access, constants } from 'node:fs/promises';
import { isBackedUpOnAws } from '#config/aws/capture-sources.ts';
import { ConfigMissing } from '#config/missing.ts';
import { isChainNode } from '#config/order.ts';
import type { Config, VaultLocation } from '#config/schema.ts';
import { readSecret } from '#config/secrets.ts';
import { listSecretsToRead } from '#config/sets/needed-secrets.ts';
import { isSameJson } from '#core/canonical.ts';
import type { ConfigRefusal } from '#core/retention/config-change.ts';
import { findWritingProcess } from '#io/system/open-writers.ts';
import { canWriteOrCreate } from '#local/state/state-folder.ts';
import { getVaultKind } from '#stores/kinds.ts';
import { type LoadedConfig, openEncryption, openSigner } from '../../shared/config.ts';
import type { Context } from '../../shared/context.ts';
import { describeError } from '../../shared/errors/describe-error.ts';
import { readConfigPublicKeys } from '../../shared/signing-keys.ts';
import { UsageError } from '../../shared/usage-error.ts';
import { hostsOnlyConsole } from '../console-only.ts';
import { listServedNodes } from '../slots/served-nodes.ts';

export function toRefusal(error: unknown): ConfigRefusal {
  const { message, remedy, problems = [] } = describeError(error);
  if (error instanceof ConfigMissing)
    return { message, remedy: 'Put the file back, readable for the user of `serve`.' };

  const [first] = problems;
  if (first === undefined) return { message, remedy };

  // The whole message quotes the config, and this one goes to the receivers.
  return {
    message: `line ${first.line} is invalid`,
    remedy: 'Run `ledgerhold doctor`, and correct what it names. Do not restart `serve` before that.',
  };
}

/** Rejects if the text may be only a part of the file that somebody has meant to save. */
export async function assertWhollySaved(running: Context, text: string): Promise<void> {
  const writer = await findWritingProcess(running.resolvePath(running.configFile));
  if (writer !== undefined)
    throw new UsageError(`process ${writer} is still writing it`, 'Let that process finish, or save the file again.');

  // A file that has grown can be cut off too, and so lose its last nodes.
  if (running.configText.endsWith('\n') && !text.endsWith('\n'))
    throw new UsageError(
      'it ends in the middle of a line, so it may be cut off',
      'Check that the file is whole, and end it with a line break.',
    );
}

/** Rejects with the reason why only a correction or a restart can apply `next`. */
export async function assertUsable(running: Context, next: Context): Promise<void> {
  assertSameVaults(running, next);
  await assertNewSecretsReadable(running, next);
  if (hostsOnlyConsole(next)) return;

  await assertNewFoldersUsable(running, next);
  await readConfigPublicKeys(next, await openSigner(next));
  await openEncryption(next);

  await listServedNodes({ ...next, vault: await next.openVault(), report: () => {} }).catch((cause: unknown) => {
    if (!(cause instanceof UsageError) || omitOtherNodes(next.config).nodes.length > 0) throw cause;
    const remedy = 'To end the backups on this machine, stop `serve`. Otherwise, change the config back.';
    throw new UsageError(cause.message, remedy, { cause });
  });
}

function assertSameVaults(running: LoadedConfig, next: LoadedConfig): void {
  const { network, rehearsal } = next.config;
  if (rehearsal === true)
    throw new UsageError('it has `rehearsal`, with which no backup is made', 'Remove `rehearsal`, or stop `serve`.');

  const remedy = 'Change it back, or restart `serve`. Under systemd, first add a new folder to `ReadWritePaths`.';
  if (network !== running.config.network) throw new UsageError('`network` has changed', remedy);

  for (const key of ['vault', 'secondVault'] as const) {
    const describe = ({ config, path }: LoadedConfig) => describePlace(config[key], path);
    if (!isSameJson(describe(running), describe(next))) throw new UsageError(`\`${key}\` has changed`, remedy);
  }
}

/** Leaves out the second vault's policy. */
function describePlace(location: VaultLocation | undefined, path: LoadedConfig['path']): object {
  if (location === undefined) return {};

  const { name, settings } = getVaultKind(location);
  return {
    name,
    settings: location.folder === undefined ? settings : path(location.folder),
    readOnly: location.readOnly,
  };
}

/** The config without the nodes that this machine does not back up. The vault may enable a disabled chain. */
function omitOtherNodes(config: Config): Config {
  const enabled = config.nodes.filter((node) => node.enabled || isChainNode(node));
  return { ...config, nodes: enabled.filter((node) => !isBackedUpOnAws(config, node)) };
}

/** A secret that the running config names too is no reason to stay with that config. */
async function assertNewSecretsReadable(running: LoadedConfig, next: LoadedConfig): Promise<void> {
  const known = listSecretsToRead(omitOtherNodes(running.config));

  for (const { secret } of listSecretsToRead(omitOtherNodes(next.config))) {
    if (known.some((each) => isSameJson(each.secret, secret))) continue;

    await readSecret(secret, next.secrets).catch((cause: unknown) => {
      if (secret.env === undefined) throw cause;
      const remedy = `Set ${secret.env} for the service, as in ledgerhold-secrets/env, and restart \`serve\`. Or name another secret.`;
      throw new UsageError(`this process has no environment variable ${secret.env}`, remedy, { cause });
    });
  }
}

async function assertNewFoldersUsable(running: LoadedConfig, next: LoadedConfig): Promise<void> {
  const listNew = (list: (config: Config) => string[]): string[] => {
    const known = list(omitOtherNodes(running.config)).map(running.path);
    const all = list(omitOtherNodes(next.config)).map(next.path);
    return all.filter((folder) => !known.includes(folder));
  };

  const unwritable = listNew(listWrittenFolders).find((folder) => !canWriteOrCreate(folder));
  if (unwritable !== undefined)
    throw new UsageError(
      `this process cannot write to ${unwritable}`,
      'Correct the path or its permissions. Under systemd, add it to `ReadWritePaths`, and restart `serve`.',
    );

  for (const folder of listNew(({ nodes }) => findPaths(nodes, 'folder'))) {
    await access(folder, constants.R_OK).catch((cause: unknown) => {
      const remedy =
        'Correct the path or its permissions. If the service has got a new group or mount, restart `serve`.';
      throw new UsageError(`this process cannot read ${folder}`, remedy, { cause });
    });
  }
}

const listWrittenFolders = ({ restoreTests, members = [], nodes }: Config): string[] => [
  ...findPaths(restoreTests, 'dir'),
  ...findPaths(
    members.filter(({ enabled }) => enabled),
    'folder',
  ),
  ...findPaths(nodes, 'stateFolder'),
];

/** The values of a key, at any depth of a section. */
function findPaths(section: unknown, key: string): string[] {
  if (typeof section !== 'object' || section === null) return [];

  return Object.entries(section).flatMap(([name, value]) =>
    name === key && typeof value === 'string' ? value : findPaths(value, key),
  );
}
