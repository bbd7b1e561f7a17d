import { type CheckFinding, toOkFinding, toWarnFinding } from '#core/checks/results.ts';
import { listDamage } from '#core/evidence/queries.ts';
import { parseSetSeq } from '#core/names.ts';
import { getSetKeyFingerprints } from '#core/rotation/node-keys.ts';
import { getIdentitiesState } from '#core/sets/absent-identities.ts';
import type { Manifest } from '#core/sets/manifest.ts';
import { isUnanswered } from '#core/sets/unanswered.ts';
import { type SetStatus, verifySetWithoutReadingArtifacts } from '../sets/status.ts';
import type { Inspector, VaultCheck } from './inspect.ts';
import { listLeftOutKeyDatabases } from './key-databases.ts';
import type { CheckedNode, VaultCheckPorts } from './ports.ts';

async function readLastWithIdentities(ports: VaultCheckPorts, manifest: Manifest): Promise<SetStatus | undefined> {
  const { lastIn } = getIdentitiesState(manifest) ?? {};
  if (lastIn === undefined) return undefined;
  const options = { ...ports, trust: await ports.readTrust() };
  return verifySetWithoutReadingArtifacts(ports.vault, manifest.node, parseSetSeq(lastIn), options);
}

/** Whether an earlier backup is whole, and is of the same participant with all of the later one's keys. */
function covers(earlier: SetStatus | undefined, { components, facts }: Manifest): boolean {
  const before = earlier?.manifest?.facts;
  if (before === undefined || earlier?.expired !== false) return false;
  if (earlier.findings.some(({ level }) => level === 'violation')) return false;
  const participants = components.filter(({ role }) => role === 'participant').map(({ component }) => component);
  const isSame = (component: string) => {
    const identity = facts[`${component}.identity`];
    const held = getSetKeyFingerprints(before, component) ?? [];
    const keys = getSetKeyFingerprints(facts, component) ?? [];
    const isSameNode = identity !== undefined && identity === before[`${component}.identity`];
    return isSameNode && keys.length >= Math.min(1, held.length) && keys.every((key) => held.includes(key));
  };
  return participants.length > 0 && participants.every(isSame);
}

function listOutdated({ lookupProtocol }: VaultCheckPorts, newest: Manifest, exporting?: SetStatus): CheckFinding[] {
  const { findOutdatedIdentities } = lookupProtocol(newest.protocol);
  const problem = exporting?.manifest && findOutdatedIdentities?.(newest, exporting.manifest);
  if (problem === undefined) return [];
  return [{ ...toWarnFinding('PRESENT_KEYS_MISSING', problem.text, problem.remedy), alarm: 'IDENTITIES_MISSING' }];
}

export const identitiesCheck: VaultCheck = {
  id: 'backup-identities',
  title: 'identities in the backup',
  needs: 'vault',
  run: async (node, inspector): Promise<CheckFinding[]> => {
    const newest = (await inspector.readBackups(node)).newest?.set?.manifest;
    const { ignoredDatabases } = node;
    const leftOut = newest && ignoredDatabases ? listLeftOutKeyDatabases(newest, ignoredDatabases) : [];
    return [...(await checkIdentities(node, inspector)), ...leftOut];
  },
};

async function checkIdentities(node: CheckedNode, inspector: Inspector): Promise<CheckFinding[]> {
  const { id, set } = (await inspector.readBackups(node)).newest ?? {};
  const identities = set?.manifest && getIdentitiesState(set.manifest);
  if (set?.manifest === undefined || identities === undefined || identities.state === 'kept-elsewhere') return [];
  if (identities.state === 'held') return listOutdated(inspector, set.manifest, set);
  const { error = '', why = '', remedy = '', lastIn } = identities;
  const text = `${id} was stored without the node’s identities: ${why}`;
  const earlier = await readLastWithIdentities(inspector, set.manifest);
  const isDamaged = earlier !== undefined && listDamage(await inspector.readEvidence(node), earlier).length > 0;
  if (!isDamaged && covers(earlier, set.manifest)) {
    const outdated = listOutdated(inspector, set.manifest, earlier);
    if (outdated.length > 0) return outdated;
    const { components, facts } = set.manifest;
    if (!components.some(({ component }) => getSetKeyFingerprints(facts, component))) {
      const unknown = `${lastIn} has the identities of ${node.name}, but no backup could read whether its keys have changed since`;
      return [
        toWarnFinding(
          'IDENTITIES_UNKNOWN',
          unknown,
          'After each change of a key, allow the download once, and back up.',
        ),
      ];
    }
    const kept = `${lastIn} has the identities for the present keys of ${node.name}`;
    // The download of keys should be off. Any other error would show only after the next change of a key.
    return [
      error === 'KeysNotGivenOut'
        ? toOkFinding(kept)
        : toWarnFinding('IDENTITIES_OUTDATED', `${kept}, but ${text}`, remedy),
    ];
  }
  const lastGoodAt = earlier?.sealedAt ?? new Date(0);
  return [
    {
      ...toWarnFinding('IDENTITIES_MISSING', text, `${remedy} Then run \`ledgerhold backup --node ${node.name}\`.`),
      alarm: 'IDENTITIES_MISSING',
      occurrence: error,
      endsWithBackup: isUnanswered(error),
      lastGoodAt,
    },
  ];
}
