import { hostname } from 'node:os';
import type { CliContext } from '../../../cli/command.ts';
import { Instant } from '../../../core/names.ts';
import type { FenceEvidence, OldNode, Statement } from '../../../core/restore/takeover.ts';
import { getSetLedger } from '../../../protocols/registry.ts';
import { readNewestTakeover, recordTakeover } from '../../../vault/takeovers.ts';
import type { VerifiedSet, VerifySetOptions } from '../../../vault/verify/verified-set.ts';
import { loadedIfThere } from '../../shared/config.ts';
import { createNodePorts } from '../../shared/ledger-ports.ts';
import { FenceMissing, OldNodeActive } from '../apply/errors.ts';

interface Unpacking {
  readonly set: VerifiedSet;
  readonly component: string;
  /** The new folder. */
  readonly to: string;
  readonly statement: Statement | undefined;
  readonly options: Pick<VerifySetOptions, 'vault'>;
}

/**
 * A node that starts with a stored data folder has the keys of the old one. So one of them must be gone, as for a restore into a
 * running node; the vault keeps why. Rejects with `OldNodeActive` or `FenceMissing`. Does nothing for a ledger without a fence.
 */
export async function fenceUnpacking(shell: CliContext, unpacking: Unpacking): Promise<void> {
  const { set, component, to, statement, options } = unpacking;
  const { node, seq, protocol } = set.manifest.value;
  if (getSetLedger(protocol).fence === undefined) return;
  const { state, seen, missing } = await evidenceFor(shell, unpacking);
  if (state === 'active') throw new OldNodeActive(node, seen);
  if (state === 'unproved' && statement === undefined) throw new FenceMissing(node, missing);
  await recordTakeover(options.vault, {
    node,
    seq,
    at: Instant.parse(shell.clock.now().toISOString()),
    to: placeOf(to),
    seen: [...seen],
    ...(statement && { statement }),
  });
  shell.note(`${component} has the keys of ${node}: start it only once`);
}

async function evidenceFor(shell: CliContext, { set, component, to, options }: Unpacking): Promise<FenceEvidence> {
  const { node: name, protocol } = set.manifest.value;
  const loaded = await loadedIfThere(shell);
  const node = loaded?.config.nodes.find((each) => each.name === name && each.protocol === protocol);
  const { start, end } = set.proof.receipts.get(component) ?? {};
  const reading = end?.value.reading;
  const look = getSetLedger(protocol).fence?.inspectBeforeStart;
  if (loaded === undefined || node === undefined || !('maxSpread' in node) || look === undefined || start === undefined)
    return UNPROVED;
  if (end === undefined || reading?.status !== 'known' || reading.identity === null) return UNPROVED;
  const takeover = await readNewestTakeover(options.vault, name);
  const heir =
    takeover !== undefined && takeover.at > end.value.endedAt && takeover.to !== placeOf(to) ? takeover.to : undefined;
  const old: OldNode = { identity: reading.identity, at: start.value.source.at, ...(heir !== undefined && { heir }) };
  return await look(
    node,
    old,
    createNodePorts(loaded, () => shell.clock.now(), shell.signal),
  );
}

const placeOf = (folder: string): string => `${hostname()}:${folder}`;

const UNPROVED: FenceEvidence = { state: 'unproved', seen: [], missing: [] };
