import { mkdir, rename } from 'node:fs/promises';
import { join } from 'node:path';
import type { CliContext } from '../command.ts';
import { runDeliver } from '../commands/members/deliver.ts';
import { runAddMember, runResumeMember } from '../commands/members/members.ts';
import { runVerify } from '../commands/verify-vault.ts';
import type { RunDemoStep } from './results.ts';
import { DEMO_FILES, getMemberFolder, getMemberVaultFolder } from './setup.ts';

const FIRST = ['bank-a', 'bank-b'] as const;
const LATE = 'bank-c';

async function registerMember(cli: CliContext, runStep: RunDemoStep, member: string): Promise<void> {
  await mkdir(join(cli.cwd, getMemberFolder(member)), { recursive: true });
  const flags = { folder: `./members/${member}`, deliver: true };
  await runStep(`members: ${member} registers its own folder, which is checked`, 0, () =>
    runAddMember(cli, flags, [member]),
  );
}

export async function registerFirstMembers(cli: CliContext, runStep: RunDemoStep): Promise<void> {
  for (const member of FIRST) await registerMember(cli, runStep, member);
}

/** One member fails and later catches up, and another joins late. Resolves to both deliveries and each `verify` code. */
export async function runCatchUpDemo(cli: CliContext, runStep: RunDemoStep) {
  const [, failing] = FIRST;
  const folder = join(cli.cwd, getMemberFolder(failing));
  const away = join(cli.cwd, `${getMemberFolder(failing)}-away`);
  await rename(folder, away);
  const failed = await runStep(`deliver: the same while the disk of ${failing} is unavailable`, 5, () =>
    runDeliver(cli, {}),
  );
  await rename(away, folder);
  await registerMember(cli, runStep, LATE);
  await runStep(`members: the disk of ${failing} is back`, 0, () => runResumeMember(cli, {}, [failing]));
  const whole = await runStep(`deliver: ${failing} catches up, and ${LATE} gets all files`, 0, () =>
    runDeliver(cli, {}),
  );
  const verified: Record<string, string> = {};
  for (const member of [...FIRST, LATE]) {
    const share = { vault: getMemberVaultFolder(member), publicKey: [DEMO_FILES.publicKey], all: true };
    const { code } = await runStep(`verify: ${member} verifies its own files, only with the public key`, 0, () =>
      runVerify(cli, share, []),
    );
    verified[member] = code;
  }
  return { away: failed.data, whole: whole.data, verified };
}
