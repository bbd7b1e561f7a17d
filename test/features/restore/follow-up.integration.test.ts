import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from '@jest/globals';
import { ApprovalJson, approveRestore, readPlanToApprove } from '#features/restore/plan/approve.ts';
import { ResumedBackupsJson, toResumedBackupsJson, unblockBackupsAfterRestore } from '#features/restore/run/resume.ts';
import type { WaitState } from '#features/restore/survey/waits.ts';
import type { Context } from '#features/shared/context.ts';
import {
  DeduplicationJson,
  toDeduplicationJson,
  waitUntilDeduplicationWorks,
} from '#ledgers/canton/restore/await-dedup.ts';
import { RestoredUsersJson, restoreUsers, toRestoredUsersJson } from '#ledgers/canton/restore/users.ts';
import { generateSigningKeyFile } from '#local/keys/key-file-signer.ts';
import { addUser, createEmptyParticipant, type MockLedgerApi, startLedgerApi } from '../../fakes/canton/ledger-api.ts';
import { runCli } from '../../support/cli/cli.ts';
import { loadTestContext } from '../../support/context.ts';
import { assertMatchesSchema } from '../../support/json-result.ts';

let cwd: string;
let ctx: Context;
let participant: MockLedgerApi;

/** Backs up the users of a participant, and plans their restore. */
beforeAll(async () => {
  cwd = await mkdtemp(join(tmpdir(), 'ledgerhold-follow-up-'));
  participant = await startLedgerApi(createEmptyParticipant());
  addUser(participant.state, 'alice', []);
  await generateSigningKeyFile(join(cwd, 'signing-key.pem'));
  await writeFile(
    join(cwd, 'ledgerhold.yaml'),
    `network: acme
vault: { folder: ./vault }
encryption: none
signing: { keyFile: ./signing-key.pem }
nodes:
  - { name: bank-users, protocol: canton-users, ledgerApi: '${participant.origin}' }
`,
  );
  expect(await runCli(['backup'], { cwd })).toMatchObject({ exit: 0 });
  expect(await runCli(['restore', 'plan', '--out', 'plan.json'], { cwd })).toMatchObject({ exit: 0 });
  ctx = await loadTestContext({ cwd });
});
afterAll(async () => {
  await participant[Symbol.asyncDispose]();
  await rm(cwd, { recursive: true });
});

test('approving a restore records the approver and the reason', async () => {
  const result = await approveRestore(ctx, {
    plan: await readPlanToApprove(ctx, 'plan.json'),
    because: 'disk failure',
  });
  expect(result.approval).toMatchObject({
    act: 'approved',
    user: 'tester',
    by: expect.stringMatching(/^tester on .*disk failure/),
  });
  assertMatchesSchema(ApprovalJson, { approval: result.approval });
});

test('`restore resume` does nothing if backups are not paused by a restore', async () => {
  const result = await unblockBackupsAfterRestore(ctx, {});
  expect(result).toEqual({
    status: 'RESUMED',
    node: 'bank-users',
    ended: null,
    abandoned: [],
    reused: [],
    replaced: [],
  });
  assertMatchesSchema(ResumedBackupsJson, toResumedBackupsJson(result));
});

test('restoring users lists a missing user in a dry run, and creates it in a real one', async () => {
  participant.state.users.delete('alice');
  const preview = await restoreUsers(ctx, { dryRun: true });
  expect(preview).toMatchObject({ status: 'PREVIEWED', created: [], missing: { users: [{ user: { id: 'alice' } }] } });
  assertMatchesSchema(RestoredUsersJson, toRestoredUsersJson(preview));
  expect(await restoreUsers(ctx, {})).toMatchObject({ status: 'USERS_RESTORED', set: 'bank-users/1' });
  expect(participant.state.users.has('alice')).toBe(true);
});

test('after a Canton restore, the wait before commands may be resent uses ledger time, not the local clock', async () => {
  const { state } = participant;
  state.times = [{ synchronizerId: state.synchronizers[0]?.synchronizerId ?? '', recordTime: '2020-01-01T08:01:30Z' }];
  const stopped = '2020-01-01T08:00:00Z';
  const result = await waitUntilDeduplicationWorks(ctx, { stopped });
  expect(result).toMatchObject({ stoppedBy: '2020-01-01T08:00:00.000Z', notConnected: [] });
  assertMatchesSchema(DeduplicationJson, toDeduplicationJson(result));

  const abort = new AbortController();
  const pending: WaitState[] = [];
  const onPending = (waits: readonly WaitState[]) => {
    pending.push(...waits);
    abort.abort();
  };
  const waiting = waitUntilDeduplicationWorks(
    { ...ctx, signal: abort.signal },
    { stopped, toleranceSeconds: 120, onPending },
  );
  await expect(waiting).rejects.toMatchObject({ name: 'AbortError' });
  expect(pending).toMatchObject([{ progress: [{ isOver: false }] }]);
});
