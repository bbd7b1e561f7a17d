import type { Recovery } from '#core/checks/findings.ts';
import {
  type CheckFinding,
  toFailFinding,
  toOkFinding,
  toSkippedFinding,
  toWarnFinding,
} from '#core/checks/results.ts';
import type { CopyDrillRecord } from '#core/sets/drill.ts';
import {
  formatCopyRemedy,
  keepIfMissing,
  type LedgerCopy,
  type OutsidePart,
  parseCopyNotes,
} from '#core/sets/ledger-copies.ts';
import type { CheckedNode, NodeBackups, VaultCheckPorts } from './ports.ts';

export interface JudgedCopy extends LedgerCopy {
  readonly isAccepted: boolean;
  readonly remedy: string;
}

/** What the running node says of each part that no backup holds, or else what its usable backup has noted. */
export async function judgeLedgerCopies(
  node: CheckedNode,
  { usable }: NodeBackups,
  { lookupProtocol }: Pick<VaultCheckPorts, 'lookupProtocol'>,
): Promise<JudgedCopy[]> {
  const manifest = usable?.set?.manifest;
  const protocol = node.outside?.protocol ?? manifest?.protocol;
  const parts = protocol === undefined ? undefined : lookupProtocol(protocol).outside;
  if (parts === undefined) return [];
  const noted = parseCopyNotes(manifest?.facts ?? {});
  const live = (await node.outside?.readCopies()) ?? [];
  const accepted = node.outside?.acceptLoss ?? noted.accepted;
  return Object.entries(parts).flatMap(([part, rule]) => {
    const [then, now] = [noted.copies, live].map((copies) => copies.find((each) => each.part === part));
    const isSilent = now?.silent !== undefined && Object.values(manifest?.facts ?? {}).includes(now.silent);
    const copy = then && now ? weighOutage(then, now, isSilent, rule) : (now ?? (then && toEarlier(then)));
    return copy === undefined
      ? []
      : { ...copy, isAccepted: accepted.includes(part), remedy: formatCopyRemedy(part, rule, copy.cause) };
  });
}

/** No other check knows of a failure that only a backup has noted. */
const toEarlier = ({ state, text, ...rest }: LedgerCopy): LedgerCopy => ({
  ...rest,
  state: state === 'failing' ? 'missing' : state,
  text: `at the backup, ${text}`,
});

/** An outage neither loses a copy that the backup has seen, nor mends one that it has found unusable. */
function weighOutage(then: LedgerCopy, now: LedgerCopy, isSilent: boolean, { mayLag }: OutsidePart): LedgerCopy {
  if (now.isUnchecked) return keepIfMissing(now, [then]);
  if (then.state === 'missing' || then.state === 'failing')
    return isSilent && now.state !== 'missing' ? toEarlier(then) : now;
  return now.state === 'missing' && (isSilent || mayLag === true) ? { ...now, state: 'unconfirmed' } : now;
}

/** Makes the answer about the backup one about the whole node. */
export function addLedgerCopies(recovery: Recovery, copies: readonly JudgedCopy[]): Recovery {
  const { backup: _, lossSeconds: __, ...rest } = recovery;
  const lacking = copies.filter(({ state }) => state !== 'elsewhere');
  const isLost = lacking.some(({ state, isAccepted }) => state !== 'unconfirmed' && !isAccepted);
  const reasons = [recovery.reason ?? [], lacking.map(describeCopy)].flat();
  const reads = copies.flatMap(({ read }) => read ?? []);
  return {
    ...(isLost ? { ...rest, restorable: 'no' } : recovery),
    ...(copies.length > 0 &&
      copies.every(({ state, isInStep }) => state === 'elsewhere' && isInStep) && { isReplicated: true }),
    ...(copies.some(({ isExternal, isInStep }) => isExternal && isInStep !== true) && { isLossUnknown: true }),
    ...(reasons.length > 0 && { reason: reasons.join('; ') }),
    ...(recovery.read && { read: { ...recovery.read, text: [recovery.read.text, ...reads].join(' · ') } }),
  };
}

/** A replica that has failed a restore test puts the node in doubt. It rules out no backup, so no evidence has it. */
export function addFailedRebuild(recovery: Recovery, drill: CopyDrillRecord | undefined): Recovery {
  if (drill?.steps.some(({ kind, outcome }) => kind === 'rebuild' && outcome === 'failed') !== true) return recovery;
  const text = 'the replica failed its last restore test';
  return {
    ...recovery,
    ...(recovery.restorable === 'yes' && { restorable: 'unknown', reason: text }),
    restoreTested: { state: 'bad', text, at: drill.endedAt, backup: drill.set },
  };
}

const describeCopy = ({ text, state, isAccepted }: JudgedCopy): string =>
  isAccepted && state !== 'elsewhere' ? `${text}, which the config accepts` : text;

/** `isCritical`: the node has a backup and a schedule, so somebody relies on it. */
export function toCopyFindings(node: string, copies: readonly JudgedCopy[], isCritical: boolean): CheckFinding[] {
  return copies.flatMap((copy) => {
    const { part, state, isAccepted, remedy, isUnchecked, alarm } = copy;
    const text = `${node}: ${describeCopy(copy)}`;
    if (state === 'failing') return [];
    if (state === 'elsewhere' || isAccepted) return toOkFinding(text);
    if (isUnchecked) return toSkippedFinding('LEDGER_COPY_UNKNOWN', text, remedy);
    const toFinding = state === 'missing' && isCritical ? toFailFinding : toWarnFinding;
    return { ...toFinding('LEDGER_COPY_MISSING', text, remedy), occurrence: part, ...(alarm && { alarm }) };
  });
}
