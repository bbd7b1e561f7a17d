import { spawn } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import { mkdtemp } from 'node:fs/promises';
import { join } from 'node:path';
import * as rds from '@aws-sdk/client-rds';
import { GetSecretValueCommand, PutSecretValueCommand, SecretsManagerClient } from '@aws-sdk/client-secrets-manager';
import { afterAll } from '@jest/globals';
import { fetchInstance } from '#aws/snapshots/describe.ts';
import { findPostgres, setRdsTiming } from '#scripts/emulator/rds.ts';
import { PROGRAM, waitForResult } from '../../cli/fixture.ts';
import { ExampleApp } from '../../emulators/example-app.ts';
import { type Ministack, startMinistack } from '../../emulators/ministack.ts';
import { pollUntilDefined } from '../../processes.ts';
import { Answer, assertSucceeded, type Changes, explainFailure, OTHER_PROGRAM, type Site } from './sweep.ts';

type Settings = Pick<rds.DBInstance, 'AllocatedStorage' | 'DBInstanceClass' | 'DeletionProtection'>;

/** The example app's participant. Every command has only the policy of `grantRestore`, and runs outside the VPC. */
class RdsSite implements Site {
  readonly example: ExampleApp;
  /** What the participant's instance must have after the recovery. */
  settings: Settings = {};
  /** A recovery may end with an offset from this range. */
  offsets = { min: 0, max: 0 };
  offsetAtBackup = 0;
  readonly #client: rds.RDSClient;
  readonly #instance: string;
  #restoredOffset: number | undefined;
  #isJudged = false;

  constructor(example: ExampleApp, instance: string) {
    this.example = example;
    this.#instance = instance;
    this.#client = new rds.RDSClient(example.ministack.connection);
  }

  /** The node commits more after the backup, and then fails. */
  async backUp(): Promise<void> {
    const { node } = this.example;
    await node.stop();
    assertSucceeded(await this.#run(['backup']));
    this.offsetAtBackup = await node.readOffset();

    await node.start();
    await node.stop();
    const offset = await node.readOffset();
    this.offsets = { min: offset, max: offset };
  }

  recover(args: readonly string[]): Promise<Answer> {
    return this.#run(['restore', 'run', '--timeout', '3 minutes', ...args]);
  }

  async doByHand(step: string): Promise<void> {
    if (!step.startsWith('start-')) return;
    this.#restoredOffset = await this.example.node.readOffset();
    // The run reports a node that cannot start.
    await explainFailure(this.example.node.start());
  }

  async explainNotRecovered(): Promise<string | undefined> {
    this.#isJudged = true;
    const { min, max } = this.offsets;
    const offset = this.#restoredOffset ?? -1;
    if (offset < min || offset > max) return `the node was started at offset ${offset}, not from ${min} to ${max}`;

    const instance = await this.#describe();
    const lost = Object.entries(this.settings).filter(([name, value]) => instance?.[name as keyof Settings] !== value);
    return lost.length > 0 ? `the instance lacks ${JSON.stringify(Object.fromEntries(lost))}` : undefined;
  }

  async modify(change: Omit<rds.ModifyDBInstanceMessage, 'DBInstanceIdentifier'>): Promise<void> {
    const isAvailable = async () => (await this.#describe())?.DBInstanceStatus === 'available' || undefined;
    await pollUntilDefined(isAvailable, 'an available instance', 200);
    const request = { DBInstanceIdentifier: this.#instance, ApplyImmediately: true, ...change };
    await this.#client.send(new rds.ModifyDBInstanceCommand(request));
    await pollUntilDefined(isAvailable, 'the modification', 200);
  }

  /** In the instance and in its secret, as a rotation does. */
  async rotatePassword(): Promise<void> {
    const password = randomUUID();
    await this.modify({ MasterUserPassword: password });

    const secrets = new SecretsManagerClient(this.example.ministack.connection);
    const SecretId = await this.example.findResource('SecretsManager::Secret', /participant/i);
    const { SecretString = '' } = await secrets.send(new GetSecretValueCommand({ SecretId }));
    const rotated = JSON.stringify({ ...JSON.parse(SecretString), password });
    await secrets.send(new PutSecretValueCommand({ SecretId, SecretString: rotated }));
  }

  async administer(sql: string): Promise<void> {
    const client = await this.example.connect('participant', 'postgres');
    await client.query(sql).finally(() => client.end());
  }

  /** A play that has failed must not leave its recovery open for the next one. */
  async [Symbol.asyncDispose](): Promise<void> {
    await this.example.node.stop();
    if (!this.#isJudged) {
      await this.#run(['restore', 'resume']);
      await this.administer('ALTER DATABASE participant RESET ALL');
    }
    this.#client.destroy();
  }

  #describe(): Promise<rds.DBInstance | undefined> {
    return fetchInstance(this.#client, this.#instance);
  }

  /** In a process of its own, because the emulator's network is a preloaded module. */
  async #run(args: readonly string[]): Promise<Answer> {
    const { home, env } = this.example.onCall;
    const cwd = await mkdtemp(join(home, 'laptop-'));
    const options = { cwd, env: { ...env, HOME: cwd, NODE_COMPILE_CACHE: process.env['NODE_COMPILE_CACHE'] } };
    const words = [OTHER_PROGRAM ?? PROGRAM, '--stack', 'Ledger', ...args, '--json'];
    const { stdout } = await waitForResult(spawn(process.execPath, words, options));
    return Answer.parse(JSON.parse(stdout));
  }
}

/** Returns a function that creates sites, one at a time. Each continues with the stack that the last one has left. */
export function shareExampleApp(python: string): () => Promise<RdsSite> {
  let emulator: Ministack | undefined;
  let example: ExampleApp | undefined;
  afterAll(() => emulator?.stop());

  return async () => {
    emulator ??= await startMinistack(python, { enforced: true, postgres: await findPostgres() });
    await setRdsTiming(emulator, { logLagSeconds: 1, firstBackupSeconds: 0 });
    example ??= await ExampleApp.deploy(emulator);
    return new RdsSite(example, await example.findResource('RDS::DBInstance', /^Participant/));
  };
}

const modify = (settings: Settings) => ({
  make(site: RdsSite) {
    site.settings = settings;
    return site.modify(settings);
  },
});

export const RDS_CHANGES: Changes<RdsSite> = {
  'the instance was given more storage and another class': modify({
    AllocatedStorage: 200,
    DBInstanceClass: 'db.m5.xlarge',
  }),
  'deletion protection was turned on': modify({ DeletionProtection: true }),
  'the password was rotated': { make: (site) => site.rotatePassword() },
  'the tables were dropped': {
    make(site) {
      site.offsets.min = site.offsetAtBackup;
      return site.example.node.destroyParticipant();
    },
  },
  'the database was made read-only': {
    make: (site) => site.administer('ALTER DATABASE participant SET default_transaction_read_only = on'),
    remedy: { cause: /read.only/, follow: (site) => site.administer('ALTER DATABASE participant RESET ALL') },
  },
  // Last, because the later plays would have no log.
  'automated backups were turned off': {
    make(site) {
      site.offsets.min = site.offsetAtBackup;
      return site.modify({ BackupRetentionPeriod: 0 });
    },
  },
};
