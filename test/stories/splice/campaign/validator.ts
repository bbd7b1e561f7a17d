import { join } from 'node:path';
import type { Component } from '#test/support/emulators/toy-canton.ts';
import { type AppSettings, type Database, formatParticipant, formatValidatorApp, VALIDATOR_URL } from './config.ts';
import { createDaemon, type Daemon, type Programs } from './daemon.ts';

/** The two processes of a validator. */
export class Validator implements AsyncDisposable {
  /** A change applies at the app's next start. */
  settings: AppSettings;
  /** Whether the participant connects to its synchronizer by itself. A change applies at its next start. */
  connectsAtStart = true;
  readonly #databases: Readonly<Record<Component, Database>>;
  readonly #participant: Daemon;
  readonly #app: Daemon;

  constructor(
    programs: Programs,
    folder: string,
    databases: Readonly<Record<Component, Database>>,
    settings: AppSettings,
  ) {
    this.settings = settings;
    this.#databases = databases;
    this.#participant = createDaemon(programs.canton, join(folder, 'participant'));
    this.#app = createDaemon(programs.splice, join(folder, 'app'));
  }

  /** Does not wait. */
  startProcess(component: Component): Promise<void> {
    if (component === 'app') return this.#app.start(formatValidatorApp(this.#databases.app, this.settings));
    return this.#participant.start(formatParticipant(this.#databases.participant, this.settings, this.connectsAtStart));
  }

  killProcess(component: Component): Promise<void> {
    return (component === 'app' ? this.#app : this.#participant).kill();
  }

  /** Starts whatever does not run, and waits until the app is ready. */
  async start(): Promise<void> {
    await this.startProcess('participant');
    await this.startProcess('app');
    await this.#app.waitUntilReady(`${VALIDATOR_URL}/readyz`);
  }

  async restartApp(changes: Partial<AppSettings>): Promise<void> {
    await this.#app.kill();
    this.settings = { ...this.settings, ...changes };
    await this.start();
  }

  async kill(): Promise<void> {
    await Promise.all([this.#app.kill(), this.#participant.kill()]);
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.kill();
  }
}
