/** The daily audit: what should exist, the complete listing, and the losses. `spec/formats/audit-v1.md` has the rules. */

import {
  type Audit,
  type AuditProgress,
  hasNumber,
  isFileLoss,
  joinRanges,
  type Loss,
  listOpenLosses,
} from '#core/audit/audit.ts';
import { createFirstOccurrenceFilter } from '#core/checks/results.ts';
import { ignoreViolation } from '#core/errors.ts';
import { toInstant } from '#core/names.ts';
import { formatUserHolder, HOLD_STATEMENTS_PREFIX } from '#core/sets/hold.ts';
import { formatRetention } from '#core/sets/retention-policy.ts';
import { DAY_MS } from '#core/time/day.ts';
import type { Vault, VaultVersions } from '#core/vault.ts';
import { mapConcurrent } from '#io/async/map-concurrent.ts';
import { mapNodes } from '../access/concurrency.ts';
import { listFolderNames } from '../access/listing.ts';
import { withRequestLimit } from '../access/request-limit.ts';
import { findVersions, getVersionTime, listKeyHistories } from '../access/versions.ts';
import { FORKS_PREFIX, getHoldsPrefix } from '../layout/layout.ts';
import { parseKey } from '../layout/parse-key.ts';
import { getManifestLog } from '../logs/manifest-log.ts';
import { readHoldStatements } from '../sets/hold-statements.ts';
import { readPlainHolds } from '../sets/holds.ts';
import { listUserHolds } from '../sets/user-holds.ts';
import { type ExpectedNode, type NodeLog, readExpectedNode } from './backups.ts';
import { type JudgedNode, judgeNode } from './judge.ts';
import { continueListing, keepEarliest, type Listing, MAX_LOSSES } from './listing.ts';
import { compareTallies, locateInLog } from './logs.ts';
import type { AuditState } from './records.ts';
import type { AuditRequest } from './request.ts';

export interface AuditOptions {
  /** Where an earlier call has stopped. */
  readonly unfinished?: AuditProgress | undefined;
  /** When to stop, in milliseconds. */
  readonly deadline?: number | undefined;
  /** Marks the losses as accepted, and takes the vault as it is now for the next comparison. */
  readonly accepts?: boolean | undefined;
}

/** Audits one vault, and writes nothing. Rejects if a listing or a read fails. */
export async function auditVault(request: AuditRequest, options: AuditOptions = {}): Promise<AuditState> {
  const { vault, previous } = request;
  const remembered = Object.keys(previous?.nodes ?? {}).map(parseNodeLog);
  const all = new Map(
    [...remembered, ...(await listStoredNodes(vault))].map((node) => [`${node.kind} ${node.name}`, node]),
  );
  // Each call repeats these reads before it continues the listing, so they must leave it time.
  const limited = { ...request, vault: withRequestLimit(vault) };
  const nodes = await mapNodes(all.values(), (node) => readExpectedNode(limited, node));
  const listing = { ...request, nodes, isExplained: await loadExplanations(request, nodes) };
  const start = { after: '', seenUntil: 0, settledUntil: previous?.settledUntil, losses: [], faults: [], logs: {} };
  for (let progress: AuditProgress = options.unfinished ?? start; ;) {
    const listed = await continueListing(listing, progress, options.deadline ?? Infinity);
    if (listed.after !== '') return { audit: previous, unfinished: listed };
    const since = keepEarliest(listed.losses)[0]?.changedAt;
    if (listed.settledUntil !== undefined || since === undefined)
      return { audit: await completeAudit(listing, listed, options.accepts === true) };
    // A first listing has found a lost backup. The records that went with it show when the attack began.
    progress = { ...start, settledUntil: since - DAY_MS };
  }
}

/** Takes the prefix of a node's manifests. */
export const parseNodeLog = (prefix: string): NodeLog => ({
  kind: prefix.startsWith('chain/') ? 'chain' : 'sets',
  name: prefix.split('/')[1] ?? '',
});

export async function listStoredNodes(store: Vault | VaultVersions): Promise<NodeLog[]> {
  const list = async (kind: NodeLog['kind']) => (await listFolderNames(store, kind)).map((name) => ({ name, kind }));
  return [...(await list('sets')), ...(await list('chain'))];
}

async function loadExplanations(
  request: AuditRequest,
  nodes: readonly ExpectedNode[],
): Promise<Listing['isExplained']> {
  const { vault, role, retention, previous } = request;
  // `catch-up` copies an object to a fork before it replaces it. By key and by log: when it last did.
  const setAsideAt = new Map<string, number>();
  for await (const { key, versions } of listKeyHistories(vault, FORKS_PREFIX)) {
    const original = key.split('/').slice(2).join('/');
    for (const name of [original, getLogName(original)]) setAsideAt.set(name, getVersionTime(versions.at(-1)));
  }
  return ({ code, key, changedAt }) => {
    const forkedAt = setAsideAt.get(changedAt === undefined ? getLogName(key) : key) ?? -Infinity;
    const since = changedAt ?? (code === 'HOLD_INCOMPLETE' ? 0 : (previous?.seenUntil ?? 0));
    if (forkedAt > since - DAY_MS && forkedAt < (changedAt ?? Infinity) + DAY_MS) return true;

    const parsed = parseKey(key);
    const seq = parsed.kind === 'manifest' || parsed.kind === 'tombstone' ? parsed.seq : undefined;
    const node = nodes.find(({ kind, name }) => kind === 'sets' && parsed.folder === kind && name === parsed.owner);
    if (node?.isInAcceptedGap(Number(seq)) === true) return true;
    const isOfExpiredBackup = parsed.kind === 'receipt' || node?.expired.has(Number(seq)) === true;
    return role !== 'first' && retention === undefined && code === 'RECORD_MISSING' && isOfExpiredBackup;
  };
}

/** What the keys of a log, and the patterns for them, have in common. */
const getLogName = (key: string): string => (locateInLog(key)?.log === key ? key : key.replace(/[^/]*$/, ''));

/** These are found again by each audit, so their acceptance is carried on. */
const RECURRING: readonly Loss['code'][] = ['BACKUP_LOST', 'FILE_CHANGED', 'FILE_MISSING', 'HOLD_INCOMPLETE'];

async function completeAudit(listing: Listing, listed: AuditProgress, accepts: boolean): Promise<Audit> {
  const { vault, role, nodes, previous, retention, clock } = listing;
  const hasVersions = (await findVersions(vault)) !== undefined;
  const faults = new Map(listed.faults.map((fault) => [fault.key, fault]));
  const judged = await mapConcurrent(nodes, (node) => judgeNode(listing, node, faults), 1);
  const ofLogs = compareLogs(listing, listed, accepts);
  const ofBackups = judged.flatMap(({ losses }) => losses);
  const found = [
    // Each kind has its own limit, so that accepted losses leave room for new damage.
    ...ofBackups.filter(isFileLoss).slice(-MAX_LOSSES),
    ...ofBackups.filter((loss) => !isFileLoss(loss)).slice(-MAX_LOSSES),
    ...(await findLossesOfNodes(listing, judged, hasVersions)),
    ...keepEarliest(listed.losses),
    ...ofLogs.losses.slice(0, MAX_LOSSES),
  ].filter(createFirstOccurrenceFilter(({ key }) => key));
  const losses = addAcceptances(listing, found, judged, accepts);
  const { seenUntil, settledUntil = seenUntil } = listed;
  // A change during this listing may be older than the newest version that it saw, but not than that of the one before.
  const isClean = hasVersions && listOpenLosses({ losses }, role).length === 0;
  const cleanUntil = isClean ? (previous?.seenUntil ?? 0) - 1 : 0;
  const remember = ({ node, whole, losses: own }: JudgedNode) => {
    // A copy that was never whole has not arrived. In the first vault, the next audit must verify the tombstone.
    const staysExpected = (loss: Loss): boolean => {
      if (!isFileLoss(loss)) return !accepts;
      return role === 'first' || (!accepts && hasNumber(node.before?.stored, loss.seq ?? 0));
    };
    const lost = own.filter(staysExpected).flatMap(({ seq }) => seq ?? []);
    const stored = joinRanges([...(node.kind === 'sets' ? whole : []), ...lost].map((seq) => [seq, seq]));
    return [getManifestLog(node).getPrefix(node.name), { head: node.head, stored }] as const;
  };
  return {
    completedAt: toInstant(clock.now()),
    policy: retention && formatRetention(retention.keep),
    seenUntil,
    settledUntil: accepts ? seenUntil : Math.max(settledUntil, cleanUntil),
    losses,
    logs: ofLogs.logs,
    nodes: Object.fromEntries(judged.map(remember)),
  };
}

/** Marks the losses that are accepted, and adds those that were accepted earlier, unless their backup is whole again. */
function addAcceptances(listing: Listing, found: readonly Loss[], judged: readonly JudgedNode[], accepts: boolean) {
  const { role, previous, acceptedUntil, clock } = listing;
  const accepted = previous?.losses.filter(({ acceptedAt }) => acceptedAt !== undefined) ?? [];
  const marked = found.map((loss): Loss => {
    const { code, key, changedAt = Infinity } = loss;
    if (isFileLoss(loss) && role !== 'own') return loss;
    const earlier = accepted.find((each) => RECURRING.includes(code) && each.code === code && each.key === key);
    const now = accepts || changedAt <= acceptedUntil ? toInstant(clock.now()) : undefined;
    return { ...loss, acceptedAt: earlier?.acceptedAt ?? now };
  });
  const isWholeAgain = ({ code, node, seq = 0 }: Loss) =>
    code !== 'HOLD_INCOMPLETE' && judged.some((each) => each.node.name === node && each.whole.includes(seq));
  const keys = new Set(found.map(({ key }) => key));
  return [...marked, ...accepted.filter((loss) => !keys.has(loss.key) && !isWholeAgain(loss)).slice(0, 2 * MAX_LOSSES)];
}

/** The memory of a log with a loss stays as it was, so that the loss is found until it is repaired or accepted. */
function compareLogs({ previous, isExplained }: Listing, listed: AuditProgress, accepts: boolean) {
  const logs = { ...listed.logs };
  for (const [log, tally] of Object.entries(logs)) logs[log] = { ...tally, numbers: joinRanges(tally.numbers) };
  const losses = Object.entries(previous?.logs ?? {}).flatMap(([log, before]) => {
    const lost = compareTallies(log, before, logs[log]).filter((loss) => !isExplained(loss));
    if (lost.length > 0 && !accepts) logs[log] = before;
    return lost;
  });
  return { logs, losses };
}

async function findLossesOfNodes(
  listing: Listing,
  judged: readonly JudgedNode[],
  hasVersions: boolean,
): Promise<Loss[]> {
  const { role, nodes, previous, isExplained } = listing;
  const open = listOpenLosses(previous);
  // Later audits see a missing record of a hold in the logs.
  const readsHolds =
    role === 'first' && (previous === undefined || open.some(({ code }) => code === 'HOLD_INCOMPLETE'));
  const withHolds = readsHolds ? nodes.filter(({ kind }) => kind === 'sets') : [];
  const limited = { ...listing, vault: withRequestLimit(listing.vault) };
  const holds = await mapNodes(withHolds, (node) => findIncompleteHolds(limited, node));
  // A folder without older files may be a new disk. A bucket's versions prove the deletion, even after a refill.
  const emptied = judged
    .filter(({ hasLostAllManifests }) => hasLostAllManifests && hasVersions)
    .map(
      ({ node }): Loss => ({ code: 'VAULT_EMPTIED', key: getManifestLog(node).getPrefix(node.name), node: node.name }),
    );
  const found = [...holds.flat(), ...emptied].filter((loss) => !isExplained(loss));
  return [...open.filter(({ code }) => code === 'VAULT_EMPTIED'), ...found];
}

/** Finds the users' holds that are in force, and lack one of their two records. */
async function findIncompleteHolds({ vault, trust, clock }: AuditRequest, expected: ExpectedNode) {
  const { name: node, backups } = expected;
  const now = clock.now();
  const toLoss = (key: string, seq?: number): Loss => ({ code: 'HOLD_INCOMPLETE', key, node, seq });
  const statements = await readHoldStatements(vault, node, trust).catch(ignoreViolation);
  const plain = await readPlainHolds(vault, node, now).catch(ignoreViolation);
  const plainKey = `${getHoldsPrefix(node)}*.json`;
  const getStatementKey = (id: string) => `${HOLD_STATEMENTS_PREFIX}${node}/hold-${id}.json`;
  if (statements === undefined || plain === undefined) return [toLoss(statements ? plainKey : getStatementKey('*'))];
  const manifests = backups.flatMap(({ manifest }) => manifest ?? []);
  return listUserHolds({ statements, plain }, manifests, now).flatMap(({ id, seq }) => {
    if (!statements.some((each) => each.id === id && each.isEarlierVersion !== true))
      return toLoss(getStatementKey(id), seq);
    return plain.some(({ by }) => by === formatUserHolder(id)) ? [] : toLoss(plainKey, seq);
  });
}
