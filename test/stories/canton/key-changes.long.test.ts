import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, test } from '@jest/globals';
import { RestorePlan } from '#core/restore/plan.ts';
import { describeWithPostgres } from '../../support/postgres.ts';
import { createBftSite } from '../../support/sets/bft-site.ts';
import { encodeKeyMapping, generatePublicKey, type PublicKey } from '../../support/sets/key-mappings.ts';

const KEY_TABLES = `
  CREATE TABLE common_crypto_private_keys AS SELECT 'root' AS key_id, NULL AS wrapper_key_id;
  INSERT INTO common_static_strings VALUES (2, 'Authorized', 3);
  CREATE TABLE common_topology_transactions (store_id int, transaction_type int, namespace text, identifier text,
    serial_counter int, is_proposal bool, rejection_reason text, instance bytea)`;

describeWithPostgres('a participant that has rotated a key since its backup', () => {
  test('the recovery lists the calls to repeat, in their order', async () => {
    await using site = await createBftSite();
    const announce = (serial: number, ...keys: PublicKey[]) =>
      site.sql(
        'participant',
        `INSERT INTO common_topology_transactions SELECT 2, 4, namespace, identifier, ${serial}, false, NULL,
           '\\x${encodeKeyMapping(...keys).toString('hex')}' FROM common_node_id`,
      );
    {
      await using node = await site.start();
      await node.order(3);
    }

    const old = generatePublicKey('signing');
    const next = generatePublicKey('signing');
    await site.sql('participant', KEY_TABLES);
    await announce(1, old);
    expect(await site.run(['backup'])).toMatchObject({ exit: 0 });
    await announce(2, old, next);
    await announce(3, next);

    expect(await site.run(['restore', 'plan', '--out', 'plan.json'])).toMatchObject({ exit: 0 });
    const { deployment } = RestorePlan.parse(JSON.parse(await readFile(join(site.cwd, 'plan.json'), 'utf8')));
    expect(deployment.start.map(({ run }) => run).join('\n')).toMatch(
      new RegExp(`add_key\\("${next.fingerprint}".*\n.*remove_key\\("${old.fingerprint}"`),
    );
  });
});
