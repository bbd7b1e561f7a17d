import { mkdir, rename } from 'node:fs/promises';
import { join } from 'node:path';
import type { CliContext, CommandResult } from '../command.ts';
import { deliver } from '../commands/members/deliver.ts';
import { membersAdd, membersResume } from '../commands/members/members.ts';
import { verifyVerb } from '../commands/verify-sets.ts';
import type { MembersShown, Show } from './results.ts';
import { DEMO_FILES, folderOf, shareOf } from './world.ts';

const FIRST = ['bank-a', 'bank-b'] as const;
const LATE = 'bank-c';

async function enlist(cli: CliContext, show: Show, member: string): Promise<void> {
  await mkdir(join(cli.cwd, folderOf(member)), { recursive: true });
  const flags = { folder: `./members/${member}`, deliver: true };
  await show(`members: ${member} registers its own folder, which is checked`, 0, () =>
    membersAdd(cli, flags, [member]),
  );
}

/** The first members join, and get all files. */
export async function showMembersJoin(cli: CliContext, show: Show): Promise<void> {
  for (const member of FIRST) await enlist(cli, show, member);
  await show('deliver: every file of the chain, to both', 0, () => deliver(cli, {}));
}

/** One member fails and later catches up. Another one joins late. Each member verifies its files. */
export async function showMembers(cli: CliContext, show: Show): Promise<MembersShown> {
  const [, failing] = FIRST;
  const place = join(cli.cwd, folderOf(failing));
  const away = join(cli.cwd, `${folderOf(failing)}-away`);
  await rename(place, away);
  const failed = await show(`deliver: the same while the disk of ${failing} is unavailable`, 5, () => deliver(cli, {}));
  await rename(away, place);
  await enlist(cli, show, LATE);
  await show(`members: the disk of ${failing} is back`, 0, () => membersResume(cli, {}, [failing]));
  const whole = await show(`deliver: ${failing} catches up, and ${LATE} gets all files`, 0, () => deliver(cli, {}));
  const verified: Record<string, CommandResult> = {};
  for (const member of [...FIRST, LATE]) {
    const share = { vault: shareOf(member), publicKey: [DEMO_FILES.publicKey], all: true };
    verified[member] = await show(`verify: ${member} verifies its own files, only with the public key`, 0, () =>
      verifyVerb(cli, share, []),
    );
  }
  return { away: failed, whole, verified };
}
