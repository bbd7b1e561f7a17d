import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { generateAgeIdentity } from '#io/crypto/age.ts';
import { generateSigningKeyFile } from '#local/keys/key-file-signer.ts';
import { createTempFolder } from '../chain/geth.ts';
import { runCli } from '../cli/cli.ts';
import { startDebianServer } from '../postgres/debian-server.ts';
import { SCHEMA } from './toy-synchronizer.ts';

/** A participant on a server like Debian's, with encrypted backups. Its node's stop command creates the file `stopped`. */
export async function startServerSite() {
  await using stack = new AsyncDisposableStack();
  const server = stack.use(await startDebianServer());
  const cwd = stack.use(await createTempFolder()).path;
  server.sql(SCHEMA.participant);

  const { identity, recipient } = await generateAgeIdentity();
  await writeFile(join(cwd, 'identity.txt'), identity, { mode: 0o600 });
  await generateSigningKeyFile(join(cwd, 'signing-key.pem'));
  const stopped = join(cwd, 'stopped');

  const configure = async (kind: 'pgbackrest' | 'dump', database = 'participant'): Promise<void> => {
    const { url, via, pgbackrest } = server.toComponent(database).postgres;
    const postgres = kind === 'dump' ? { url } : { url, via, pgbackrest: { ...pgbackrest, backup: true } };
    const deployment = { commands: { stop: `touch ${stopped}`, start: 'true' } };
    const nodes = [{ name: 'bank', protocol: 'canton', deployment, components: { participant: { postgres } } }];
    const keys = { encryption: { recipients: [recipient] }, signing: { keyFile: 'signing-key.pem' } };
    const config = { network: 'acme', vault: { folder: 'vault' }, ...keys, nodes };
    await writeFile(join(cwd, 'ledgerhold.yaml'), JSON.stringify(config));
  };

  const env = { ...server.env, XDG_STATE_HOME: join(cwd, 'state') };
  const cli = (...args: string[]) => runCli([...args, '--json'], { cwd, env });
  const resources = stack.move();
  return {
    server,
    stopped,
    configure,
    cli,
    restore: (...args: string[]) => cli('restore', ...args, '--identity', 'identity.txt'),
    /** Stops PostgreSQL if it runs. `variables` precede the command. */
    restart: (variables = '') =>
      server.shell(`pg_ctl stop -D host/data 2>/dev/null || true
${variables} pg_ctl start -D ${server.host}/data -o '-c config_file=${server.host}/etc/postgresql.conf' -l host/log`),
    [Symbol.asyncDispose]: () => resources.disposeAsync(),
  };
}
