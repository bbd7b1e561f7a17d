import { generateKeyPairSync } from 'node:crypto';
import { join } from 'node:path';
import type { ExampleApp } from '#test/support/emulators/example-app.ts';
import type { Component } from '#test/support/emulators/toy-canton.ts';
import { type Database, getSuperValidatorPorts, toUrl, VALIDATOR_PORTS } from '../campaign/config.ts';
import type { Programs } from '../campaign/daemon.ts';
import { createDatabase, useSpliceNode } from '../campaign/deployment.ts';
import { createSuperValidatorProcesses, type SuperValidatorProcesses } from '../campaign/super-validator.ts';
import type { Member, SvDatabase } from '../campaign/super-validator-config.ts';

/** The BFT orderer needs four nodes to go on without one. The fourth is backed up, and has the wallets. */
export const OWN_INDEX = 3;
export const OWN_NAME = 'Acme-4';
const OWN_PORTS = { ...getSuperValidatorPorts(OWN_INDEX), ...VALIDATOR_PORTS };

export const OWN_SCAN_URL = toUrl(OWN_PORTS.scan);
export const OWN_SV_API = `${toUrl(OWN_PORTS.sv)}/api/sv`;

interface Placement {
  readonly component: string;
  readonly role: string;
  /** One of the example app's two RDS instances. */
  readonly instance: Component;
}

/** The components are named as in the config that `init` writes. */
export const LAYOUT = new Map<SvDatabase, Placement>([
  ['sv', { component: 'sv-app', role: 'app', instance: 'app' }],
  ['scan', { component: 'scan-app', role: 'app', instance: 'app' }],
  ['validator', { component: 'validator-app', role: 'app', instance: 'app' }],
  ...(['participant', 'mediator', 'cantonbft', 'sequencer'] as const).map(
    (name) => [name, { component: name, role: name, instance: 'participant' }] as const,
  ),
]);

export function createMember(name: string): Member {
  const { publicKey, privateKey } = generateKeyPairSync('ec', { namedCurve: 'P-256' });
  const keys = {
    publicKey: publicKey.export({ type: 'spki', format: 'der' }).toString('base64'),
    privateKey: privateKey.export({ type: 'pkcs8', format: 'der' }).toString('base64'),
  };
  return { name, keys };
}

/** Deploys the stack of a super validator, which a person stops and starts. */
export async function deploySuperValidatorStack(example: ExampleApp, tokenUrl: string): Promise<void> {
  const components = [...LAYOUT].map(
    ([name, { component, role, instance }]) =>
      `'${component}': { role: '${role}', database: ${instance}.database, positions: { databaseName: '${name}' } }`,
  );
  useSpliceNode(example, 'splice-sv', OWN_SV_API, tokenUrl);
  example.edit('{ participant, app }', `{ ${components.join(', ')} }`);
  await example.deploy();
}

export interface OwnNode {
  readonly processes: SuperValidatorProcesses;
  locate(database: SvDatabase): Database;
}

/** Creates the empty databases of the fourth super validator on the deployed instances. Does not start it. */
export async function createOwnNode(
  example: ExampleApp,
  programs: Programs,
  folder: string,
  member: Member,
  stack: AsyncDisposableStack,
): Promise<OwnNode> {
  const databases = new Map<SvDatabase, Database>();
  for (const [name, { instance }] of LAYOUT) databases.set(name, await createDatabase(example, instance, stack, name));

  function locate(name: SvDatabase): Database {
    const database = databases.get(name);
    if (database === undefined) throw new Error(`the layout lacks ${name}`);
    return database;
  }
  const nodes = [{ ...member, ports: OWN_PORTS, locate }];
  return { processes: stack.use(createSuperValidatorProcesses(programs, join(folder, 'own'), nodes, [])), locate };
}
