// The tests start hundreds of temporary PostgreSQL servers, and `initdb` takes a CPU second for each. With this module
// loaded, `initdb-once.sh` runs in its place. Programs that a test starts, such as the built CLI, run the real one.
import childProcess from 'node:child_process';
import { createHmac, hash, pbkdf2Sync, randomBytes } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import { join } from 'node:path';

// PostgreSQL's user may have no access to this checkout.
const SCRIPT = readFileSync(join(import.meta.dirname, 'initdb-once.sh'), 'utf8');

const { spawn } = childProcess;
childProcess.spawn = (...parameters) => {
  const [program, args, options] = parameters;
  if (process.platform !== 'linux' || !program.endsWith('/initdb') || !args.includes('--pwfile')) {
    return spawn(...parameters);
  }
  const [data, passwordFile] = ['-D', '--pwfile'].map((option) => args[args.indexOf(option) + 1]);
  const key = hash(
    'sha1',
    [program, options.uid, ...args.filter((arg) => arg !== data && arg !== passwordFile)].join(),
  );
  const template = join(process.env.LEDGERHOLD_TEST_RUN, 'initdb', key);
  const secret = toScramSecret(readFileSync(passwordFile));
  return spawn('/bin/sh', ['-c', SCRIPT, 'sh', template, data, secret, program, ...args], options);
};
syncBuiltinESMExports();

/** In the format of `pg_authid`, with one round instead of the 4096 that each connection would compute. */
function toScramSecret(password) {
  const salt = randomBytes(16);
  const salted = pbkdf2Sync(password, salt, 1, 32, 'sha256');
  const [client, server] = ['Client Key', 'Server Key'].map((name) =>
    createHmac('sha256', salted).update(name).digest(),
  );
  return `SCRAM-SHA-256$1:${salt.toString('base64')}$${hash('sha256', client, 'base64')}:${server.toString('base64')}`;
}
