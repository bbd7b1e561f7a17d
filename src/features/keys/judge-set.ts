import type { CliContext, CommandResult } from '../../cli/command.ts';
import { type ExitCode, getExitCode, pickWorstExitCode } from '../../cli/exit-codes.ts';
import { isSecondVaultCopiedOnAws, runsOnAws } from '../../config/from-aws.ts';
import type { SetNode } from '../../config/nodes.ts';
import { LedgerholdError } from '../../core/errors.ts';
import { formatSetId } from '../../core/names.ts';
import { compareKeys } from '../../core/rotation/compare.ts';
import { withSeenKeys } from '../../core/rotation/seen-keys.ts';
import type { Vault } from '../../core/vault.ts';
import { getProtocol } from '../../protocols/registry.ts';
import { copyVault } from '../../vault/copies/copy-vault.ts';
import { readManifest, type StoredManifest } from '../../vault/manifests.ts';
import { readSeenKeys } from '../../vault/rotation/seen-keys.ts';
import { loadTrustedKeys } from '../../vault/trust.ts';
import { verifyVault } from '../../vault/verify/verify.ts';
import type { LoadedConfig } from '../shared/config.ts';
import { readConfigPublicKeys } from '../shared/signing-keys.ts';
import { openVault, openWritableVault } from '../shared/vaults.ts';
import type { KeysNow } from './keys-now.ts';
import { copiesMissing, snapshotsMissing, volumesMissing, volumesUncopied } from './snapshots-there.ts';

/** Why an old key must not be revoked yet. */
export interface Missing {
  readonly exit: ExitCode;
  readonly what: string;
  readonly remedy: string;
}

export interface Judged {
  readonly set: StoredManifest;
  /** Addresses of the vaults in which every byte of the set was proved. */
  readonly proven: readonly string[];
  /** Empty: the old key may be revoked. */
  readonly missing: readonly Missing[];
}

export const verdictOf = ({ missing }: Judged): Pick<CommandResult, 'exit' | 'code'> => ({
  exit: pickWorstExitCode(missing.map(({ exit }) => exit)),
  code: missing.length === 0 ? 'SAFE_TO_REVOKE' : 'NOT_SAFE_TO_REVOKE',
});

/**
 * Proves a set in each vault, after copying it to the second one, and compares its keys with those that the node has now.
 * The keys in a snapshot are those that were seen before it.
 */
export async function judgeSet(
  shell: CliContext,
  loaded: LoadedConfig,
  node: SetNode,
  set: StoredManifest,
  now: KeysNow,
): Promise<Judged> {
  const vault = await openVault(loaded.config.vault, loaded.path);
  const missing = [...keysMissing(set, now, await keysIn(set, now, loaded, vault))];
  missing.push(...(await snapshotsMissing(vault, node, set)), ...(await volumesMissing(shell, set)));
  const proven: string[] = [];
  const second = await secondVault(shell, loaded, node, vault);
  for (const each of [vault, ...(second === undefined ? [] : [second.vault])]) {
    const fault = await faultIn(shell, loaded, each, set);
    const uncopied =
      fault === undefined && each !== vault
        ? [...(await copiesMissing(each, set, loaded.config)), ...volumesUncopied(each, set)]
        : [];
    missing.push(...uncopied);
    if (fault === undefined && uncopied.length === 0) proven.push(each.url);
    else if (fault !== undefined) missing.push(each === vault ? fault : { ...fault, ...second?.failure });
  }
  return { set, proven, missing };
}

/** The set's facts with the keys of each component. */
async function keysIn({ value }: StoredManifest, { inRds }: KeysNow, loaded: LoadedConfig, vault: Vault) {
  // Before other runs nobody looks at the keys.
  if (inRds.length === 0 || value.reason !== 'pre-revoke') return value.facts;
  const trust = await loadTrustedKeys(vault, await readConfigPublicKeys(loaded));
  const seen = await readSeenKeys(vault, trust, value);
  return withSeenKeys(value.facts, seen?.keys ?? {});
}

function keysMissing({ value }: StoredManifest, now: KeysNow, facts: Readonly<Record<string, string>>): Missing[] {
  const { node, seq, slot } = value;
  const set = formatSetId(node, seq);
  const begin = (key: string) => `\`ledgerhold rotation begin --node ${node} --key ${key}\``;
  if (now.keys.size + now.unread.length === 0) {
    return [
      { exit: 3, what: `no database of ${node} shows keys of Canton`, remedy: 'Name the node that has the key.' },
    ];
  }
  const { lacking, unread } = compareKeys(now.keys, facts);
  return [
    ...now.unread.map(({ component, why, remedy }): Missing => {
      const what = `it is not known whether ${set} has the keys of ${component}: ${why}`;
      // A snapshot has everything that was written before it began.
      const otherwise = `If that is not possible: ${set} has every key that \`keys.secret.list()\` showed in the node’s console before ${slot}.`;
      return { exit: 3, what, remedy: `${remedy} Then run ${begin('NEW_KEY')}. ${otherwise}` };
    }),
    ...lacking.map(({ component, key }): Missing => {
      return { exit: 1, what: `${set} does not have the key ${key} of ${component}`, remedy: `Run ${begin(key)}.` };
    }),
    ...unread.map((component): Missing => {
      return { exit: 3, what: `${set} does not say which keys ${component} has`, remedy: `Run ${begin('NEW_KEY')}.` };
    }),
  ];
}

interface Second {
  readonly vault: Vault;
  /** Why nothing could be copied. */
  readonly failure?: Pick<Missing, 'remedy'>;
}

/** The second vault, after copying what it lacks. On AWS a workflow copies. */
async function secondVault(
  shell: CliContext,
  loaded: LoadedConfig,
  node: SetNode,
  vault: Vault,
): Promise<Second | undefined> {
  const { secondVault: location } = loaded.config;
  if (location === undefined) return undefined;
  if (runsOnAws(loaded.config, node) && isSecondVaultCopiedOnAws(loaded.config)) {
    const remedy = 'It gets the set within an hour. Then run `ledgerhold rotation status`.';
    return { vault: await openVault(location, loaded.path), failure: { remedy } };
  }
  const second = await openVault(location, loaded.path);
  try {
    await copyVault(vault, await openWritableVault(location, loaded.path), { signal: shell.signal });
    return { vault: second };
  } catch (error) {
    if (!(error instanceof LedgerholdError)) throw error;
    return {
      vault: second,
      failure: { remedy: `${error.message}. ${error.remedy} Then run \`ledgerhold rotation status\`.` },
    };
  }
}

/** Reads every byte of the set. Undefined if it is proven. */
async function faultIn(
  { signal }: CliContext,
  loaded: LoadedConfig,
  vault: Vault,
  { value, sha256 }: StoredManifest,
): Promise<Missing | undefined> {
  const set = formatSetId(value.node, value.seq);
  const remedy = `Run \`ledgerhold verify ${set} --vault ${vault.url}\`, and follow what it says.`;
  try {
    if ((await readManifest(vault, value.node, value.seq))?.sha256 !== sha256) {
      return { exit: 4, what: `${vault.url} does not have ${set}`, remedy: 'Copy it there.' };
    }
    const publicKeys = await readConfigPublicKeys(loaded);
    const report = await verifyVault({
      vault,
      publicKeys,
      protocolNamed: getProtocol,
      sets: [set],
      depth: 'bytes',
      signal,
    });
    if (report.status === 'proven') return undefined;
    const [worst] = [...report.findings, ...report.sets.flatMap(({ findings }) => findings)].filter(
      ({ level }) => level !== 'note',
    );
    const why = worst === undefined ? '' : `: ${worst.text}`;
    return { exit: report.status === 'violated' ? 1 : 3, what: `${set} is not proven in ${vault.url}${why}`, remedy };
  } catch (error) {
    if (!(error instanceof LedgerholdError)) throw error;
    return {
      exit: getExitCode(error),
      what: `${set} cannot be read in ${vault.url}: ${error.message}`,
      remedy: error.remedy,
    };
  }
}
