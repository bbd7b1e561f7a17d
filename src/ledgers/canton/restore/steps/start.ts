import { COMMANDS_STATE } from '#core/restore/notes/loop.ts';
import type { Command } from '#core/restore/plan.ts';
import { byHand, cannotTell, DONE, notDone, type StepCheck } from '#core/restore/steps.ts';
import { type Changes, describeChanges, findChanges, getBackupInventory, isKnown } from '#core/rotation/inventory.ts';
import type { RunCondition, RunState, Step } from '#features/restore/contracts/recovery.ts';
import { isInUse } from '#features/restore/deployment/clients.ts';
import { checkAppsDown } from '#features/restore/deployment/control.ts';
import { findSetOf, openRestoredDatabases, type RecoveredNode } from '#features/restore/deployment/node.ts';
import { requireStillDone } from '#features/restore/shared/conditions.ts';
import { ignoreOutOfReach } from '#features/restore/shared/unread.ts';
import { isCantonNode } from '#features/restore/steps/moving.ts';
import { requireDown, requireRunning } from '#features/restore/steps/running.ts';
import { buildUsualStart, START_ALONE, type UsualStart } from '#features/restore/steps/start.ts';
import { SEQUENCER } from '#protocols/canton/orderer/pairs.ts';
import { isCanton37OrLater, SCHEMA_NOTE } from '#protocols/canton/schema.ts';
import { listKeyChangeDirections } from './key-changes.ts';
import { listSilenceConditions } from './ordering.ts';

const STAY_OFFLINE = byHand(
  'keep the participant from connecting, with canton.participants.NAME.parameters.connect-to-synchronizers-on-startup = false',
  'if it connects without a package or key that was added since the backup, it crashes at every start. Canton 3.4 lacks this setting: block the way to its sequencers instead',
);
const CONNECT = byHand(
  'connect the participant with synchronizers.reconnect_all',
  'then turn connect-to-synchronizers-on-startup on again',
);

const UPLOAD_UNVETTED = 'use dars.upload, and turn its vetting off. Vet them only after the recovery has ended';

/** Vetting changes the topology, so it is left until the synchronizer works. */
export const describeLostVetting = (nodes: readonly RecoveredNode[]): string[] =>
  nodes
    .filter((node) => mayLackDars(listAdditions(node)) && restoresSequencer(nodes))
    .map(
      ({ name }) =>
        `Once a ping succeeds, upload each DAR that ${name} has got since the backup again, with vetAllPackages = true: the sequencer went back too, and may have lost their approval.`,
    );

const restoresSequencer = (nodes: readonly RecoveredNode[]): boolean =>
  nodes.some(({ parts }) => parts.some(({ role }) => role === SEQUENCER));

const mayLackDars = (additions: ReturnType<typeof listAdditions>): boolean =>
  additions.some((part) => part.role === 'participant' && (!part.isComplete || part.packages.length > 0));

const AWAIT_BLOCKS = byHand(
  'before a key change reaches the synchronizer, wait until its sequencer has a new row in seq_block_height',
  'a topology change before the first new block can stop the synchronizer permanently',
);

/** What a synchronizer cannot give back to a restored node. */
const ADDITIONS = [
  {
    field: 'packages',
    what: 'upload each DAR that was added since the backup',
    how: 'use dars.upload with vetAllPackages = false, because these Daml packages are already approved on the synchronizer',
  },
  {
    field: 'keys',
    what: 'add each private key that was created since the backup',
    how: 'use keys.secret.upload with an exported key, or register_kms_signing_key and register_kms_encryption_key with one in a KMS',
  },
  {
    field: 'keyChanges',
    what: 'repeat each owner_to_key_mappings.add_key and remove_key since the backup, in the same order',
    how: 'the node has forgotten them, and its synchronizer would silently reject its next key change',
  },
] as const;

const NO_CHANGES: Changes = { keys: [], packages: [], keyChanges: 0 };

/**
 * A restored participant first replays what its synchronizer has sequenced since the backup. If that needs a package or
 * a key that it lacks, it crashes at every start. So it gets them before it connects, and before an app connects it.
 * `offline`: a command that starts it unconnected, until the usual start replaces it.
 */
export function buildStartSteps(
  node: RecoveredNode,
  all: readonly RecoveredNode[],
  catchUp: readonly Step[],
  offline?: Command,
): Step[] {
  const start = buildUsualStart(node, catchUp, offline);
  const { steps: usual } = start;

  const additions = listAdditions(node);
  const lacksDars = mayLackDars(additions);
  const added = buildAdditionsStep(node, additions, lacksDars, lacksDars && restoresSequencer(all));
  if (added === undefined) return usual;

  // A repeated key change is a topology change. Sequencers start before their members.
  const running = all.slice(0, all.indexOf(node) + 1);
  const silence = listSilenceConditions(running);

  const hasParticipant = node.parts.some(({ role }) => role === 'participant');
  if (!hasParticipant) return [...usual, { ...added, requires: [requireRunning(node), ...silence] }];

  const watched = { ...added, watches: [requireAppsDown(node, added)] };
  if (added.check !== undefined) {
    // Apps that must wait until the participant has caught up also stay down while it connects.
    const whileConnecting = catchUp.length > 0 ? [requireAppsDown(node)] : [];
    const steps = buildOfflineStart(node, start, { ...watched, check: added.check }, silence, whileConnecting);
    const settingSteps = [`offline-${node.name}`, `connect-${node.name}`];
    return offline === undefined ? steps : steps.filter(({ id }) => !settingSteps.includes(id));
  }

  // Nothing is known to be missing, so one question covers the whole detour.
  const alone = node.control?.split?.nodes ?? [START_ALONE];
  const { directions = [] } = added;
  const wait = silence.length > 0 ? [AWAIT_BLOCKS] : [];
  if (offline !== undefined) return [{ ...watched, directions: [offline, ...wait, ...directions] }, ...usual];
  return [{ ...watched, directions: [STAY_OFFLINE, ...alone, ...wait, ...directions, CONNECT] }, ...usual];
}

/**
 * An app connects its participant. Whoever confirms `added` may have started the apps, unless its check shows that
 * something is missing. The restart that restores this condition also disconnects the participant.
 */
function requireAppsDown(node: RecoveredNode, added?: Step): RunCondition {
  const { name, control } = node;
  const read = async (run: RunState): Promise<StepCheck> => {
    const isConfirmed = added !== undefined && run.done?.includes(added.id) === true;
    if (isConfirmed && (await added.check?.(run))?.state !== 'not-done') return DONE;
    if (control?.split !== undefined) return (await checkAppsDown(run.ctx, name)) ?? DONE;

    for (const app of openRestoredDatabases(run.ctx, node).filter(({ role }) => role.endsWith('-app')))
      if (await isInUse(app).catch(ignoreOutOfReach)) return notDone(`${app.component} runs`);
    return DONE;
  };
  return {
    id: `apps-down-${name}`,
    title: `no app of ${name} runs before its participant is ready for it`,
    read,
    remedy: 'Turn off what starts that app, such as a GitOps controller or a supervisor, and run this again.',
    restoredBy: [`stop-${name}`, `start-nodes-${name}`],
    answeredBy: `stop-${name}`,
  };
}

/** Starts a participant unconnected, and lets it connect only when it has what `added` checks. */
function buildOfflineStart(
  node: RecoveredNode,
  { first, rest }: UsualStart,
  added: Step & { readonly check: NonNullable<Step['check']> },
  silence: readonly RunCondition[],
  whileConnecting: readonly RunCondition[],
): Step[] {
  const { name, control } = node;
  const person = { action: 'person', phase: 'start' } as const;
  const running = requireRunning(node, first.id);
  const stillAdded = requireStillDone(added, `${name} has the changes that were made after the backup`, [added.id]);

  return [
    {
      ...person,
      id: `offline-${name}`,
      title: `Keep ${name} from connecting`,
      directions: [STAY_OFFLINE],
      requires: [requireDown(node)],
    },
    control === undefined ? first : insistOnOwnStart(first, node, added.check),
    { ...added, requires: [running, ...silence] },
    {
      ...person,
      id: `connect-${name}`,
      title: `Connect ${name}`,
      directions: [CONNECT],
      requires: [running, stillAdded],
      watches: whileConnecting,
    },
    ...rest,
  ];
}

/** A copy that something else has started may lack the setting that keeps it from connecting, so it is stopped first. */
function insistOnOwnStart(start: Step, node: RecoveredNode, checkAdded: NonNullable<Step['check']>): Step {
  const down = requireDown(node);
  const read = async (run: RunState) =>
    run.notes.get(COMMANDS_STATE, start.id) === 'started' || (await checkAdded(run)).state !== 'not-done'
      ? DONE
      : down.read(run);
  return { ...start, alwaysActs: true, requires: [{ ...down, read }, ...(start.requires ?? [])] };
}

const listAdditions = (node: RecoveredNode) =>
  node.parts.filter(isCantonNode).map(({ component, role }) => {
    const set = findSetOf(node, component);
    const facts = set?.manifest.facts ?? {};
    const { keySerial } = getBackupInventory(facts, component);
    const forgetsKeyChanges = !isCanton37OrLater(facts[`${component}.${SCHEMA_NOTE.version}`]);
    const changes = { ...NO_CHANGES, isComplete: false, ...set?.plan.changes?.[component] };
    return { component, role, keySerial, forgetsKeyChanges, ...changes };
  });

/** Undefined if the old databases have shown that nothing was added. It has no check if nothing is known. */
function buildAdditionsStep(
  node: RecoveredNode,
  parts: ReturnType<typeof listAdditions>,
  lacksDars: boolean,
  losesVetting: boolean,
): Step | undefined {
  const isComplete = parts.every((part) => part.isComplete);
  const directions = ADDITIONS.flatMap(({ field, what, how: usual }) => {
    const how = field === 'packages' && losesVetting ? UPLOAD_UNVETTED : usual;
    const mayLack = (part: (typeof parts)[number]) =>
      ({ packages: part.role === 'participant', keys: true, keyChanges: part.forgetsKeyChanges })[field];
    const isAll = parts.every((part) => part.isComplete || !mayLack(part));
    const known = parts.flatMap((part) =>
      describeChanges({ ...NO_CHANGES, [field]: part[field] }).map((text) => `${text} of ${part.component}`),
    );
    if (known.length > 0) return byHand(`${what}, ${isAll ? 'that is' : 'at least'} ${known.join(' and ')}`, how);
    return isAll ? [] : byHand(what, how);
  });
  if (directions.length === 0) return undefined;
  const step = {
    id: `additions-${node.name}`,
    action: 'person',
    phase: 'start',
    directions: [...directions, ...parts.flatMap(listKeyChangeDirections)],
    isSkippable: true,
  } as const;
  const changed = parts.filter((part) => describeChanges(part).length > 0);
  if (changed.length === 0)
    return {
      ...step,
      title: `Upload any ${lacksDars ? 'DARs or ' : ''}keys that were added to ${node.name} after the backup`,
      isConditional: true,
    };
  const check = async ({ ctx }: RunState) => {
    const databases = openRestoredDatabases(ctx, node);
    for (const { component, keys, packages, keySerial = 0, keyChanges } of changed) {
      const now = (await databases.find((each) => each.component === component)?.readInventory()) ?? {};
      if (!isKnown(now)) return cannotTell(`the database of ${component} cannot be read`);
      const missing = describeChanges(findChanges(now, { keys, packages, keySerial: keySerial + keyChanges }));
      if (missing.length > 0) return notDone(`${component} lacks ${missing.join(', ')}`);
    }
    return isComplete ? DONE : cannotTell('it has what newer backups show, but more may have been added after those');
  };
  return { ...step, title: `Reapply the changes that were made to ${node.name} after the backup`, check };
}
