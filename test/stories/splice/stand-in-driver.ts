import { mkdir, readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { parseAllDocuments } from 'yaml';
import { APP_DATABASE, PARTICIPANT_DATABASE, startPostgresEngine } from '#cli/demo/network/engines.ts';
import { readRequestBody } from '#cli/demo/network/loopback-server.ts';
import { FakeSpliceNode, SPLICE_VERSION } from '../../fakes/splice-node.ts';
import { createTempFolder } from '../../support/chain/geth.ts';
import { serve } from '../../support/loopback.ts';
import { SpliceDriver } from './driver.ts';

export const PARTY_HINT = 'acme-validator-1';

export const findPartiesToMigrate = (config = ''): string[] | undefined =>
  JSON.parse(/parties-to-migrate=(\[.*\])/.exec(config)?.[1] ?? 'null') ?? undefined;

/** Starts the fake validator, with a folder like that of Splice's bundle, and a `docker` that controls only the fake. */
export async function startStandIn(stack: AsyncDisposableStack) {
  const { path: root } = stack.use(await createTempFolder());
  const engine = stack.adopt(await startPostgresEngine(), (each) => each.stop());
  const node = stack.adopt(new FakeSpliceNode(engine, PARTY_HINT), (each) => each.stop());
  const dir = join(root, 'docker-compose/validator');
  const restoreFile = join(dir, 'compose-restore-from-id.yaml');

  async function runStartScript(args: string[]): Promise<void> {
    const text = { type: 'string' } as const;
    const options = { s: text, o: text, p: text, P: text, i: text, w: { type: 'boolean' } } as const;
    const { p: partyHint = '', P: nodeIdentifier = partyHint, i: file, w: waits } = parseArgs({ args, options }).values;
    const identities = file && (await readFile(file, 'utf8'));
    // Compose merges the documents of a file, and reads this one only with `-i`.
    const documents = file === undefined ? [] : parseAllDocuments(await readFile(restoreFile, 'utf8'));
    const variables = documents.flatMap((each): string[] => each.toJS().services.validator.environment);
    const partiesToMigrate = findPartiesToMigrate(variables.findLast((each) => each.startsWith('ADDITIONAL_CONFIG')));
    await node.start({ partyHint, nodeIdentifier, identities, migratesParties: file !== undefined, partiesToMigrate });
    if (waits && !Array.from({ length: 10 }, () => node.pollReadiness()).at(-1)) throw new Error(node.log.at(-1));
  }

  async function runDocker([command, ...args]: string[]): Promise<string> {
    if (command === 'start.sh') await runStartScript(args);
    else if (args.includes('down')) await node.stop();
    else if (args.includes('config')) return 'postgres-splice\nparticipant\nvalidator\n';
    else if (args.includes('json') && node.isRunning) {
      const validator = {
        Service: 'validator',
        State: 'running',
        Health: node.pollReadiness() ? 'healthy' : 'starting',
      };
      return JSON.stringify([{ Service: 'participant', State: 'running', Health: '' }, validator]);
    }
    return '';
  }

  const { origin } = stack.use(
    await serve((request, response) => {
      const answer = async () =>
        request.url === '/docker'
          ? response.end(await runDocker((await readRequestBody(request)).split('\n').slice(0, -1)))
          : node.answer(request, response);
      answer().catch((error: unknown) => response.writeHead(500).end(String(error)));
    }),
  );
  for (const folder of [dir, join(root, 'bin')]) await mkdir(folder, { recursive: true });
  const scripts = {
    'bin/docker': `printf '%s\\n' "$@" | curl -sS --fail-with-body --noproxy '*' --data-binary @- ${origin}/docker`,
    'docker-compose/validator/start.sh': 'docker start.sh "$@"',
    'docker-compose/validator/stop.sh': 'docker compose down',
  };
  for (const [name, text] of Object.entries(scripts))
    await writeFile(join(root, name), `#!/bin/sh\n${text}\n`, { mode: 0o755 });
  await writeFile(join(root, 'VERSION'), SPLICE_VERSION);
  await writeFile(restoreFile, 'services:\n  validator:\n    environment: []\n');
  await runStartScript(['-p', PARTY_HINT, '-w']);
  const driver = SpliceDriver.parse({
    url: `${origin}/api/validator`,
    appDatabase: engine.server.url(APP_DATABASE),
    participantDatabase: engine.server.url(PARTICIPANT_DATABASE),
    compose: { dir, start: `./start.sh -s http://sv.localhost -o '' -p ${PARTY_HINT}` },
    env: { PATH: `${root}/bin:${process.env['PATH']}` },
  });
  return { driver, node, server: engine.server };
}
