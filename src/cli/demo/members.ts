import { mkdir, rename } from 'node:fs/promises';
import { join } from 'node:path';
import { getMemberPrefix } from '../../core/names.ts';
import { membersAdd, membersResume } from '../../features/members/acts.ts';
import { verifyVerb } from '../../features/verify/verify-sets.ts';
import type { CliContext, CommandResult } from '../command.ts';
import { deliver } from '../commands/members/deliver.ts';
import type { Show } from './chain.ts';
import { DEMO_NETWORK } from './network/config.ts';
import { DEMO_FILES, DEMO_FOLDER } from './world.ts';

const FIRST = ['bank-a', 'bank-b'] as const;
const LATE = 'bank-c';

/** The results of the members' parts. */
export interface MembersShown {
  readonly away: CommandResult;
  readonly whole: CommandResult;
  /** By member. */
  readonly verified: Readonly<Record<string, CommandResult>>;
}

const folderOf = (member: string): string => `${DEMO_FOLDER}/members/${member}`;

/** The folder of a member's files: a vault of its own. */
export const shareOf = (member: string): string => `${folderOf(member)}/${getMemberPrefix(DEMO_NETWORK, member)}`;

async function enlist(shell: CliContext, show: Show, member: string): Promise<void> {
  await mkdir(join(shell.cwd, folderOf(member)), { recursive: true });
  const flags = { folder: `./members/${member}`, deliver: true };
  await show(`members: ${member} registers its own folder, which is checked`, 0, () =>
    membersAdd(shell, flags, [member]),
  );
}

/** The first members join, and get all files. */
export async function showMembersJoin(shell: CliContext, show: Show): Promise<void> {
  for (const member of FIRST) await enlist(shell, show, member);
  await show('deliver: every file of the chain, to both', 0, () => deliver(shell, {}));
}

/** One member fails and later catches up. Another one joins late. Each member verifies its files. */
export async function showMembers(shell: CliContext, show: Show): Promise<MembersShown> {
  const [, failing] = FIRST;
  const place = join(shell.cwd, folderOf(failing));
  const away = join(shell.cwd, `${folderOf(failing)}-away`);
  await rename(place, away);
  const failed = await show(`deliver: the same while the disk of ${failing} is away`, 5, () => deliver(shell, {}));
  await rename(away, place);
  await enlist(shell, show, LATE);
  await show(`members: the disk of ${failing} is back`, 0, () => membersResume(shell, {}, [failing]));
  const whole = await show(`deliver: ${failing} catches up, and ${LATE} gets all files`, 0, () => deliver(shell, {}));
  const verified: Record<string, CommandResult> = {};
  for (const member of [...FIRST, LATE]) {
    const share = { vault: shareOf(member), publicKey: [DEMO_FILES.publicKey], all: true };
    verified[member] = await show(`verify: ${member} verifies its own files, only with the public key`, 0, () =>
      verifyVerb(shell, share, []),
    );
  }
  return { away: failed, whole, verified };
}
