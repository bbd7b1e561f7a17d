import { randomUUID } from 'node:crypto';
import type { CliContext } from '../../../cli/command.ts';
import { omitSecretVariables } from '../../../config/secrets.ts';
import { LedgerholdError } from '../../../core/errors.ts';
import { Instant } from '../../../core/names.ts';
import {
  NoTarget,
  PartialRestore,
  type PlanInput,
  type PlannedTarget,
  planRestore,
  type RestorePlan,
} from '../../../core/restore/plan.ts';
import { getVolumeSnapshotId } from '../../../core/sets/volumes.ts';
import { quoteShellPath } from '../../../core/shell-quote.ts';
import { SNAPSHOT_CONTENT } from '../../../core/snapshots/snapshots.ts';
import type { Vault } from '../../../core/vault.ts';
import { sha256 } from '../../../io/digest.ts';
import { type PostgresSource, parseConnection } from '../../../io/postgres/connection.ts';
import { getProtocol, getSetLedger, listFetchedComponents } from '../../../protocols/registry.ts';
import { readSnapshotReference } from '../../../vault/sets/snapshot-reference.ts';
import type { VerifiedSet } from '../../../vault/verify/verified-set.ts';
import { ForeignDatabase } from '../../backup/capture/positions.ts';
import { askedOr } from '../../backup/in-progress.ts';
import { getNode, type LoadedConfig } from '../../shared/config.ts';
import type { PreparedNode } from '../../shared/nodes.ts';
import { type Given, ownCommand } from '../../shared/own-command.ts';
import { goingOn } from '../apply/earlier-plan.ts';
import { type NamesNow, namesNow } from '../apply/names-now.ts';
import { type PlacesOptions, serverName } from '../apply/places.ts';
import { type FromCopies, fromCopies } from './other-region.ts';
import { prepareStopped } from './prepare-stopped.ts';
import { restoreSources } from './sources.ts';
import { stepsAround } from './steps-around.ts';
import { withVolumes } from './volumes/steps.ts';

/** The options of `restore plan` that count for the plan of a chosen set. */
export interface SetPlanFlags {
  readonly only?: string;
  /** Components that fit with everything that stays. */
  readonly fitting?: readonly string[];
  readonly vault?: string;
  readonly publicKey?: readonly string[];
  readonly identity?: string;
}

export interface ChosenSet {
  readonly set: VerifiedSet;
  readonly accepted: RestorePlan['accepted'];
  readonly vault: Vault;
  readonly now: Date;
}

/** The plan for a set, and the names that its databases would get now. */
export async function planOfSet(
  shell: CliContext,
  flags: SetPlanFlags,
  loaded: LoadedConfig | undefined,
  { set, accepted, vault, now }: ChosenSet,
): Promise<{ plan: RestorePlan; names: ReadonlyMap<string, NamesNow> }> {
  const { network, node: name, protocol } = set.manifest.value;
  const known = loaded !== undefined && (flags.vault === undefined || loaded.config.network === network);
  const found = known ? await prepareStopped(loaded, getNode(loaded.config, name), vault, set.manifest) : undefined;
  const { artifacts } = set.proof;
  const copies = loaded !== undefined && known ? await fromCopies(loaded, vault, set.manifest) : undefined;
  const input: PlanInput = {
    id: randomUUID(),
    createdAt: Instant.parse(now.toISOString()),
    vault: vault.url,
    manifest: set.manifest,
    digest: sha256,
    artifacts: Object.fromEntries(artifacts.map(({ component, artifact }) => [component, artifact])),
    targets: await targetsOf(set, found?.node, { vault, copies: copies?.snapshots }, (component, encrypted) => {
      const words = ['restore', '--only', component, '--set', set.report.set, '--to', 'FILE'];
      return ownCommand(shell, words, givenFor(flags, vault.url, encrypted));
    }),
    notes: joined(identityNotes(set), found === undefined ? {} : notesOn(found), copies?.notes ?? {}),
    accepted,
    deployment: await stepsAround(shell, loaded, found?.node, getProtocol(protocol)),
    protocol: getProtocol(protocol),
  };
  const claimCommand = (component: string, file: string) => {
    const isEncrypted = input.artifacts[component]?.encodings.includes('age') === true;
    const words = ['restore', '--only', component, '--set', set.report.set, '--to', quoteShellPath(file)];
    return ownCommand(shell, words, givenFor(flags, vault.url, isEncrypted));
  };
  if (loaded === undefined || found === undefined) {
    return {
      plan: withVolumes(planRestore({ ...input, ...onlyOf(flags) }), set.manifest.value, undefined, claimCommand),
      names: new Map(),
    };
  }
  const options = () => placesOptions(shell, loaded, found.node);
  const plan = withVolumes(await planOrRest(input, flags, options), set.manifest.value, found.node.node, claimCommand);
  return { plan, names: await namesOr(async () => namesNow(plan, set, await options())) };
}

const onlyOf = ({ only, fitting }: SetPlanFlags): Pick<PlanInput, 'only' | 'fitting'> => ({
  ...(only !== undefined && { only }),
  ...(fitting !== undefined && { fitting }),
});

/** With `--only`, this may be a plan for the rest of a set whose other databases were just restored. */
async function planOrRest(
  input: PlanInput,
  flags: SetPlanFlags,
  options: () => Promise<PlacesOptions>,
): Promise<RestorePlan> {
  try {
    return planRestore({ ...input, ...onlyOf(flags) });
  } catch (error) {
    if (!(error instanceof PartialRestore) || flags.only === undefined) throw error;
    const { only } = flags;
    const whole = planRestore(input);
    const components = whole.components.filter(({ target }) => target.kind === 'database');
    const { answer: rest } = await askedOr(
      async () => goingOn({ ...whole, components }, only, await options()),
      undefined,
    );
    if (rest === undefined) throw error;
    return rest;
  }
}

async function placesOptions(shell: CliContext, loaded: LoadedConfig, node: PreparedNode): Promise<PlacesOptions> {
  const sources = await restoreSources(loaded, node);
  const source = (component: string): PostgresSource => {
    const found = sources.get(component);
    if (found === undefined) throw new NoTarget(component);
    return found;
  };
  return { source, environment: omitSecretVariables(shell.env, loaded.config) };
}

/** Empty if the databases cannot be asked. */
async function namesOr(ask: () => Promise<ReadonlyMap<string, NamesNow>>): Promise<ReadonlyMap<string, NamesNow>> {
  try {
    return await ask();
  } catch (error) {
    if (error instanceof LedgerholdError && !(error instanceof ForeignDatabase)) return new Map();
    throw error;
  }
}

/** What a new node can do with the identity of the captured one. Said once, at the last component that has it. */
function identityNotes({ proof: { protocol, receipts } }: VerifiedSet): Record<string, string[]> {
  const components = new Map<string, string>();
  for (const [component, { end }] of receipts) {
    const reading = end?.value.reading;
    const identity = reading?.status === 'known' ? reading.identity : null;
    const note = identity === null ? undefined : protocol?.restore.identityNote?.(identity);
    if (note !== undefined) components.set(note, component);
  }
  return Object.fromEntries([...components].map(([note, component]) => [component, [note]]));
}

/** All notes of each component. */
function joined(...all: readonly Readonly<Record<string, string[]>>[]): Record<string, string[]> {
  const entries = Map.groupBy(all.flatMap(Object.entries<string[]>), ([component]) => component);
  return Object.fromEntries([...entries].map(([component, notes]) => [component, notes.flatMap(([, each]) => each)]));
}

/** Notes on databases whose names the deployment did not confirm. */
function notesOn({ node, silent }: Awaited<ReturnType<typeof prepareStopped>>): Record<string, string[]> {
  if (silent === undefined) return {};
  const note = `${silent.message}; the database is the one that the set was captured from`;
  const asked = Object.entries(node.node.components).filter(([, { postgres }]) => postgres?.database !== undefined);
  return Object.fromEntries(asked.map(([component]) => [component, [note]]));
}

/** The target of each component: a snapshot, the config's database, or without a config a file. */
async function targetsOf(
  { manifest, proof }: VerifiedSet,
  node: PreparedNode | undefined,
  { vault, copies }: { readonly vault: Vault; readonly copies: FromCopies['snapshots'] | undefined },
  howToFetch: (component: string, encrypted: boolean) => string,
): Promise<PlanInput['targets']> {
  const targets: Record<string, PlannedTarget> = {};
  // A node that has databases must stand still for them: it takes nothing then.
  const taking =
    node === undefined || node.databases.size > 0
      ? []
      : listFetchedComponents(node.node).filter(({ restoreIntoNode: putBack }) => putBack);
  for (const { component, artifact } of proof.artifacts) {
    const source = node?.databases.get(component);
    const running = taking.find((each) => each.component === component);
    if (artifact.content === SNAPSHOT_CONTENT) {
      targets[component] = { snapshot: copies?.get(component) ?? (await readSnapshotReference(vault, artifact)) };
    } else if (source !== undefined) {
      const volume = getVolumeSnapshotId(manifest.value, component);
      targets[component] = { server: serverName(source), database: parseConnection(source).database, volume };
    } else if (running !== undefined) {
      targets[component] = { node: running.source.at };
    } else {
      targets[component] = { how: howToFetch(component, artifact.encodings.includes('age')) };
    }
  }
  return targets;
}

/** Options that the next command needs again because there is no config. */
const givenFor = ({ vault, publicKey, identity }: SetPlanFlags, url: string, encrypted: boolean): Given => ({
  ...(vault === undefined ? {} : { vault: url }),
  ...(publicKey === undefined ? {} : { publicKey }),
  ...(encrypted ? { identity: identity ?? 'IDENTITY' } : {}),
});

/** The command that plans the restore of another set of the same vault. */
export function formatPlanCommand(
  shell: CliContext,
  flags: SetPlanFlags & { readonly accept?: readonly string[] },
  set: string,
): string {
  const { vault, publicKey, identity, accept = [] } = flags;
  const words = ['restore', 'plan', '--set', set, ...(accept.length === 0 ? [] : ['--accept', ...accept])];
  return ownCommand(shell, words, {
    ...(vault && { vault }),
    ...(publicKey && { publicKey }),
    ...(identity && { identity }),
  });
}

/** The commands that carry out and check the plan in `file`; `approve` if the config wants another person. */
export function commandsFor(
  shell: CliContext,
  { publicKey, identity }: SetPlanFlags,
  loaded: LoadedConfig | undefined,
  plan: RestorePlan,
  file: string,
): { readonly apply: string; readonly preview: string; readonly approve?: string } {
  const encrypted = plan.components.some(
    ({ artifact, target }) =>
      (target.kind === 'database' || target.kind === 'node') && artifact.encodings.includes('age'),
  );
  const given = {
    ...(publicKey === undefined ? {} : { publicKey }),
    ...(encrypted ? { identity: identity ?? 'FILE' } : {}),
  };
  const apply = ['restore', 'apply', quoteShellPath(file)];
  // Where the ledger looks itself, a person's word is asked for only if that proves nothing.
  const looks =
    getSetLedger(plan.protocol).fence !== undefined && plan.components.some(({ target }) => target.kind === 'node');
  const isAlone = (loaded?.config.restore?.people ?? 1) < 2;
  return {
    ...(isAlone ? {} : { approve: ownCommand(shell, ['restore', 'approve', quoteShellPath(file)]) }),
    apply: ownCommand(shell, looks ? apply : [...apply, '--fenced'], given),
    preview: ownCommand(shell, [...apply, '--dry-run'], given),
  };
}
