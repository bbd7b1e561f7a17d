import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test } from '@jest/globals';
import { NetworkName } from '#core/names.ts';
import { COPY_TAG, DATABASE_COPIES_PREFIX } from '#core/restore/database-copy.ts';
import type { Vault } from '#core/vault.ts';
import { RestoreCopyJson } from '#features/restore/kinds/rds/copy/copy.ts';
import { createNetworkStatusReader } from '#features/status/network/status.ts';
import { Refusal } from '#test/fakes/snapshots/wire.ts';
import { loadTestContext } from '#test/support/context.ts';
import { type CopyStack, startCopyStack } from '#test/support/restore/copy-stack.ts';
import { forwardVault } from '#vault/access/forward.ts';
import { listKeys } from '#vault/access/listing.ts';
import { readCopyHistory, removeDatabaseCopy } from '#vault/records/database-copies.ts';

const HOUR = 3_600_000;
const PRODUCTION = ['ledger', 'apps'];
const COPY = ['restore', 'copy', '--security-group', 'sg-a0d1'];

async function createCopy(stack: CopyStack, ...args: readonly string[]) {
  const result = await stack.json(...COPY, ...args);
  expect(result).toMatchObject({ ok: true, code: 'COPIED' });
  return RestoreCopyJson.shape.copy.unwrap().parse(result['copy']);
}

async function listCopiesInStatus(stack: CopyStack): Promise<unknown> {
  const { nodes } = await stack.json('status');
  return (nodes as { copies: unknown }[])[0]?.copies;
}

describe('`restore copy`', () => {
  test('restores private databases with a new password, and changes nothing of the node', async () => {
    await using stack = await startCopyStack();
    const before = await listKeys(stack.vault, '');

    const copy = await createCopy(stack, '--set', '1');

    const ids = copy.databases.map(({ id }) => id);
    expect(stack.listDatabases()).toEqual([...PRODUCTION, ...ids]);
    const restores = stack.listCalls('RestoreDBInstanceFromDBSnapshot');
    const settings = {
      PubliclyAccessible: 'false',
      DeletionProtection: 'false',
      BackupRetentionPeriod: '0',
      DBSubnetGroupName: 'private',
      VpcSecurityGroupIds: ['sg-a0d1'],
      Tags: [
        { Key: 'network', Value: 'acme' },
        { Key: 'managed-by', Value: 'ledgerhold' },
        { Key: COPY_TAG, Value: copy.name },
      ],
    };
    expect(restores).toMatchObject([settings, settings]);
    expect(stack.listCalls('ModifyDBInstance')).toMatchObject(
      ids.map((id) => ({ DBInstanceIdentifier: id, MasterUserPassword: stack.secrets.get(copy.secret) ?? 'none' })),
    );

    // So it holds no backup, and counts as no test or restore.
    const added = (await listKeys(stack.vault, '')).filter((key) => !before.includes(key));
    expect(added.filter((key) => !key.startsWith('ledgers/all/database-copies/bank/'))).toEqual([]);
    expect(stack.rds.state.snapshots.size).toBe(2);
    expect(await listCopiesInStatus(stack)).toMatchObject([{ name: copy.name, set: 'bank/1', isOverdue: false }]);
  });

  test('warns of the keys, prints no password, and continues the same copy when it is repeated', async () => {
    await using stack = await startCopyStack();
    const copy = await createCopy(stack);
    const password = stack.secrets.get(copy.secret);

    const { stdout, stderr } = await stack.cli(...COPY);

    expect(stdout).toMatch(new RegExp(`${copy.name} is ready.*node’s keys.*Never start a node`, 's'));
    expect(stdout + stderr).not.toContain(password);
    expect([...stack.secrets.values()]).toEqual([password]);
    expect(stack.listCalls('RestoreDBInstanceFromDBSnapshot')).toHaveLength(2);
    expect((await stack.cli('status')).stdout).toContain(`ledgerhold restore remove ${copy.name}`);
    expect((await createCopy(stack, '--for', '2 days')).name).not.toBe(copy.name);
  });

  test('shows how far RDS has loaded each instance, and says how to warm it', async () => {
    await using stack = await startCopyStack();
    stack.rds.onCall(() => {
      for (const [id, { shape }] of stack.rds.state.instances) {
        const StorageOperationStatus = id.includes('participant') ? 'Initializing' : 'Optimizing';
        Object.assign(shape, { StorageOperationStatus, StorageOperationPercentProgress: 0 });
      }
      return undefined;
    });

    const { stdout, stderr } = await stack.cli(...COPY);

    expect(stderr).toMatch(/participant: \S+ is available, with 0 % of its storage loaded/);
    expect(stdout).toMatch(/participant is slow until its storage is loaded, of which RDS has done 0 %.*pg_prewarm/s);
    expect(stdout).toMatch(/app can be slow until its storage is loaded, for which RDS reports no progress/);
  });

  test('restores every database to exactly the given time', async () => {
    await using stack = await startCopyStack();
    const at = `${new Date(stack.now().getTime() - HOUR / 2).toISOString().slice(0, 19)}Z`;

    expect(await createCopy(stack, '--at', at)).toMatchObject({ recoveryPoint: at });

    const restores = stack.listCalls('RestoreDBInstanceToPointInTime');
    expect(restores.map((each) => each['SourceDBInstanceIdentifier']).sort()).toEqual(['apps', 'ledger']);
    expect(restores.map((each) => Date.parse(each['RestoreTime'] as string))).toEqual([Date.parse(at), Date.parse(at)]);
    expect(await stack.json(...COPY, '--at', 'latest')).toMatchObject({ code: 'COPIED' });
  });

  test('refuses a security group that a live database has now, and creates nothing', async () => {
    await using stack = await startCopyStack();
    stack.rds.addInstance('apps', { VpcSecurityGroups: [{ VpcSecurityGroupId: 'sg-a0d1' }] });

    const message = expect.stringContaining('sg-a0d1 is a security group of the live database apps');
    expect(await stack.json(...COPY)).toMatchObject({ error: { name: 'UsageError', message } });
    expect([stack.listDatabases(), await listCopiesInStatus(stack)]).toEqual([PRODUCTION, []]);
  });

  test('refuses a bad request before it creates or records anything', async () => {
    await using stack = await startCopyStack();
    const requests: [args: string[], error: string][] = [
      [['restore', 'copy'], 'UsageError'],
      [['restore', 'copy', '--security-group', 'readers'], 'UsageError'],
      [[...COPY, '--for', '31 days'], 'UsageError'],
      [[...COPY, '--for', '0'], 'UsageError'],
      [[...COPY, '--set', '1', '--at', 'latest'], 'UsageError'],
      [[...COPY, '--use', 'name=old'], 'UsageError'],
      [[...COPY, '--only', 'app'], 'UsageError'],
      [[...COPY, '--set', '7'], 'NoSuchSet'],
      [[...COPY, '--at', '2020-01-01T00:00:00Z'], 'OutsideLog'],
      [[...COPY, '--at', stack.now().toISOString()], 'OutsideLog'],
    ];
    for (const [args, name] of requests)
      expect([args, await stack.json(...args)]).toMatchObject([args, { error: { name } }]);

    stack.rds.state.instanceQuota = 5;
    expect(await stack.json(...COPY)).toMatchObject({ error: { name: 'CopyQuotaTight' } });
    stack.rds.state.instanceQuota = 6;
    stack.rds.state.snapshots.delete([...stack.rds.state.snapshots.keys()].at(-1) ?? '');
    expect(await stack.json(...COPY)).toMatchObject({ error: { name: 'SnapshotGone' } });
    stack.outputKey = 'RetentionArn';
    expect(await stack.json(...COPY)).toMatchObject({ error: { name: 'NoCopyStack' } });

    expect([stack.listDatabases(), stack.secrets.size]).toEqual([PRODUCTION, 0]);
    expect(await listKeys(stack.vault, 'ledgers/')).toEqual([]);
  });

  test('leaves nothing if RDS refuses the first database, and can be continued if it refuses the second', async () => {
    await using stack = await startCopyStack();
    const refuseAfter = (count: number) =>
      stack.rds.onCall(({ action }) =>
        action.startsWith('Restore') && stack.listDatabases().length >= count
          ? { code: 'InstanceQuotaExceeded' }
          : undefined,
      );

    refuseAfter(2);
    expect(await stack.json(...COPY)).toMatchObject({ error: { name: 'RdsRefused' } });
    expect([await listCopiesInStatus(stack), stack.secrets.size]).toEqual([[], 0]);

    refuseAfter(3);
    expect((await stack.cli(...COPY)).stderr).toContain('is unfinished');
    refuseAfter(9);
    await createCopy(stack);
    expect([stack.listDatabases().length, stack.secrets.size]).toEqual([4, 1]);
  });
});

describe('a copy beside other things', () => {
  test('its warning says how to continue a copy of `--at latest`, although that time moves', async () => {
    await using stack = await startCopyStack();
    stack.rds.onCall(({ action }) =>
      action.startsWith('Restore') && stack.listDatabases().length === 3
        ? { code: 'InstanceQuotaExceeded' }
        : undefined,
    );
    const { stderr } = await stack.cli(...COPY, '--at', 'latest');
    const [, at = 'no time'] = /again with --at (\S+Z)/.exec(stderr) ?? [];

    stack.rds.onCall(() => undefined);
    stack.shiftClock(2000);
    await createCopy(stack, '--at', at);

    expect([stack.listDatabases().length, stack.secrets.size]).toEqual([4, 1]);
  });

  test('`status` lists a copy of a node that the config lacks', async () => {
    await using stack = await startCopyStack();
    await stack.editConfig('name: bank', 'name: other');

    const { name } = await createCopy(stack, '--set', 'bank/1');

    expect((await stack.cli('status')).stdout).toContain(`ledgerhold restore remove ${name}`);
    expect(await stack.json('status')).toMatchObject({ otherCopies: [{ name, node: 'bank' }] });
  });

  test('`status` lists the records of all copies once', async () => {
    await using stack = await startCopyStack();
    const { name } = await createCopy(stack);
    const listed: string[] = [];
    const vault: Vault = {
      ...forwardVault(stack.vault),
      list: (prefix, ...rest) => {
        listed.push(prefix);
        return stack.vault.list(prefix, ...rest);
      },
    };
    const ctx = await loadTestContext({ cwd: stack.folder, clock: stack });

    const status = await createNetworkStatusReader({ ...ctx, openVault: async () => vault })();

    expect(status).toMatchObject({ nodes: [{ copies: { answer: [{ name }] } }], otherCopies: { answer: [] } });
    expect(listed.filter((prefix) => prefix.startsWith(DATABASE_COPIES_PREFIX))).toHaveLength(1);
  });

  test('a config cannot name it as a node’s database, which the stack would delete', async () => {
    await using stack = await startCopyStack();
    const { databases } = await createCopy(stack);

    await stack.editConfig('rds: apps', `rds: ${databases[0]?.id}`);

    expect(stack.deploy).toThrow(/belongs to a `restore copy`/);
  });
});

describe('the end of a copy', () => {
  test('a command whose copy is removed before its first database exists leaves none', async () => {
    await using stack = await startCopyStack();
    // Somebody runs `restore remove` between the record and the secret.
    stack.onCreateSecret = async (name) => {
      await stack.retain({ node: 'bank', removeCopy: { name, by: 'a colleague' } });
    };

    expect(await stack.json(...COPY)).toMatchObject({ error: { name: 'CopyEnded' } });

    expect([stack.listDatabases(), stack.secrets.size]).toEqual([PRODUCTION, 0]);
  });

  test('retention deletes what a killed command has created after the removal, and reports it if RDS refuses', async () => {
    await using stack = await startCopyStack();
    const { name } = await createCopy(stack);
    // The removal found nothing yet.
    const copyJanitor = { remove: async () => [] };
    const ports = {
      ...stack,
      network: NetworkName.parse('acme'),
      signer: stack.keys.signer,
      clock: stack,
      copyJanitor,
    };
    await removeDatabaseCopy(ports, { node: 'bank', name }, 'a colleague');

    stack.onDelete = () => {
      throw new Refusal('InvalidDBInstanceState', 'it is being created');
    };
    await stack.retain();
    stack.shiftClock(3 * HOUR);
    await expect(stack.retain()).rejects.toMatchObject({ name: 'CopyNotRemoved' });

    stack.onDelete = () => {};
    await stack.retain();
    expect([stack.listDatabases(), stack.secrets.size]).toEqual([PRODUCTION, 0]);
  });

  test.each([false, true])('retention deletes it after its time, and not before (Aurora: %s)', async (isCluster) => {
    await using stack = await startCopyStack({ isCluster });
    const production = stack.listDatabases();
    const { name } = await createCopy(stack);
    const withCopy = stack.listDatabases();
    expect(withCopy).toHaveLength(production.length * 2);

    stack.shiftClock(7.9 * HOUR);
    await stack.retain();
    expect(stack.listDatabases()).toEqual(withCopy);

    stack.shiftClock(0.2 * HOUR);
    await stack.retain();
    expect([stack.listDatabases(), stack.secrets.size]).toEqual([production, 0]);
    const trust = new Map([[await stack.keys.signer.fingerprint(), stack.keys.publicKey]]);
    expect(await readCopyHistory(stack.vault, trust)).toMatchObject([
      { copy: { name }, removal: { by: 'the stack' }, isTrusted: true },
    ]);
    expect(JSON.stringify(await stack.json('verify'))).not.toContain('database-copies');
  });

  test('`restore remove` ends only the named copy, and refuses any other name', async () => {
    await using stack = await startCopyStack();
    const first = await createCopy(stack);
    const second = await createCopy(stack, '--for', '1h');

    for (const other of ['ledger', 'ledgerhold-copy-00000000-000000'])
      expect(await stack.json('restore', 'remove', first.name, other)).toMatchObject({ ok: false });
    expect(stack.listDatabases()).toHaveLength(6);

    const removal = await stack.json('restore', 'remove', first.databases[0]?.id ?? '');
    expect(removal).toMatchObject({ code: 'REMOVED', copies: [first.name] });
    expect(stack.listDatabases()).toEqual([...PRODUCTION, ...second.databases.map(({ id }) => id)]);
    expect(await listCopiesInStatus(stack)).toMatchObject([{ name: second.name }]);
    expect(await stack.json('restore', 'remove', first.name)).toMatchObject({ code: 'REMOVED' });
  });

  test('a database that the copy has not created stays, even with its name and tag', async () => {
    await using stack = await startCopyStack();
    const { name } = await createCopy(stack);
    const TagList = [{ Key: COPY_TAG, Value: name }];
    stack.rds.addInstance(`${name}-untagged`);
    stack.rds.addInstance('tagged', { TagList });
    stack.shiftClock(-HOUR);
    stack.rds.addInstance(`${name}-renamed`, { TagList });

    stack.shiftClock(12 * HOUR);
    await expect(stack.retain()).rejects.toMatchObject({ name: 'CopyNotRemoved' });

    expect(stack.listDatabases()).toEqual([...PRODUCTION, `${name}-untagged`, 'tagged', `${name}-renamed`]);
    expect(await listCopiesInStatus(stack)).toMatchObject([{ name, isOverdue: true }]);
  });

  test('a busy database is deleted in the next hour, and a refusal fails the step', async () => {
    await using stack = await startCopyStack();
    await createCopy(stack, '--for', '1h');
    const refuseWith = (code: string) => () => {
      throw new Refusal(code, 'refused');
    };

    stack.shiftClock(1.1 * HOUR);
    stack.onDelete = refuseWith('InvalidDBInstanceState');
    await stack.retain();
    stack.onDelete = refuseWith('InvalidParameterCombination');
    await expect(stack.retain()).rejects.toMatchObject({ name: 'RdsRefused' });
    expect(await listCopiesInStatus(stack)).toHaveLength(1);

    stack.onDelete = () => {};
    await stack.retain();
    expect(stack.listDatabases()).toEqual(PRODUCTION);
  });

  test('a command that outlasts its copy stops, and restores nothing again', async () => {
    await using stack = await startCopyStack();
    stack.rds.onCall(({ action }) => {
      if (action.startsWith('Restore')) stack.shiftClock(HOUR);
      return undefined;
    });

    expect(await stack.json(...COPY, '--for', '1h')).toMatchObject({ error: { name: 'CopyEnded' } });
  });
});

test('`restore --only` of a snapshot writes nothing, and names `restore copy`', async () => {
  await using stack = await startCopyStack();

  const { exit, stderr } = await stack.cli('restore', '--only', 'participant', '--to', 'old.dump');

  expect([exit, existsSync(join(stack.folder, 'old.dump'))]).toEqual([2, false]);
  expect(stderr).toContain('ledgerhold restore copy --set bank/1');
});
