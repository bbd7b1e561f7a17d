import { getErrorMessage } from '#core/errors.ts';
import type { CaptureOrder } from '#core/ports.ts';
import {
  buildCommitmentsNote,
  COMMITTING_ROLE,
  type Commitments,
  type OpenMismatches,
  parseCommitmentsNote,
  toUnreadCommitments,
  updateMismatches,
} from '#core/sets/commitments.ts';
import type { Vault } from '#core/vault.ts';
import { findNewestManifest } from './newest.ts';

/** An imported backup has no note, and must not end a mismatch. */
const MAX_MANIFESTS = 5;

/** False if the backup could read neither the commitments nor, perhaps, the note before its own. */
export const tellsMismatches = (note: OpenMismatches | undefined): boolean =>
  note !== undefined && (note.unread === undefined || note.open.length > 0);

/** The open mismatches of the newest backup that tells them. */
export async function readNotedMismatches(
  vault: Vault,
  node: string,
  component: string,
): Promise<OpenMismatches['open']> {
  let left = MAX_MANIFESTS;
  const newest = await findNewestManifest(
    vault,
    node,
    ({ facts }) => --left === 0 || tellsMismatches(parseCommitmentsNote(facts, component)),
  );
  return parseCommitmentsNote(newest?.facts ?? {}, component)?.open ?? [];
}

/** The note of a participant's backup about its commitments. Never rejects: nothing about them may cost a backup. */
export async function readCommitmentsNote(
  { node, component, role }: Pick<CaptureOrder, 'node' | 'component' | 'role'>,
  read: () => Promise<Commitments>,
  vault: Vault,
  now: Date,
): Promise<Record<string, string>> {
  if (role !== COMMITTING_ROLE) return {};

  try {
    const earlier = await readNotedMismatches(vault, node, component);
    const commitments = await read().catch((error: unknown) => toUnreadCommitments(getErrorMessage(error)));
    return buildCommitmentsNote(updateMismatches(earlier, commitments, now));
  } catch (error) {
    return buildCommitmentsNote({ open: [], unread: getErrorMessage(error) });
  }
}
