import { basename } from 'node:path';
import type { RestorePlan } from '#core/restore/plan.ts';
import type { Run } from '#features/restore/contracts/recovery.ts';
import { type Address, CantonWorld, type Database } from './canton-world.ts';
import { buildNetworkPlan } from './network-plan.ts';

/** The sequencer `sync` is lost, so it goes back together with the participant. */
export class NetworkWorld extends CantonWorld {
  isSequencerUp = false;
  #sequencer: Database = { ...this.database };
  #sequencerPlan: RestorePlan | undefined;

  override async writePlan(): Promise<string> {
    this.#sequencerPlan = this.planRestore('sequencer');
    this.plan = this.planRestore('participant');
    const plans = [this.#sequencerPlan, this.plan];
    return this.writeFile(buildNetworkPlan(plans, (plan) => basename(this.writeFile(plan))));
  }

  protected override apply(node?: string): void {
    if (node !== 'sync') super.apply();
    else if (this.#sequencer.plan !== this.#sequencerPlan) {
      if (this.isSequencerUp || this.running !== undefined)
        this.harms.push('the sequencer went back in a running network');
      this.#sequencer = this.createRestored(this.#sequencerPlan);
      this.#sequencer.comment = this.formatMark({ state: 'in-place' }, this.#sequencerPlan);
      this.sequencerAt = this.#sequencer.at;
    }
  }

  startSequencer(): void {
    if (this.isSequencerUp) return;
    this.isSequencerUp = true;
    this.connectNode();
    this.sequencerAt = ++this.now;
  }

  protected override connectNode(): void {
    if (this.isSequencerUp) super.connectNode();
  }

  override reboot(): void {
    super.reboot();
    this.isSequencerUp = false;
  }

  override takeSequencerBack(): void {
    super.takeSequencerBack();
    this.isSequencerUp = false;
    this.#sequencer = { oid: 'older', identity: 'sync', comment: null, at: 0, hasDar: false };
  }

  override doByHand(step: string): void {
    if (step === 'stop-sync') this.isSequencerUp = false;
    if (step === 'start-sync') this.startSequencer();
    if (step.startsWith('restore-sync')) this.apply('sync');
    super.doByHand(step);
  }

  override explainNotRecovered(): string | undefined {
    if (this.#sequencer.plan === undefined) return 'the sequencer is not restored';
    return this.isSequencerUp ? super.explainNotRecovered() : 'the sequencer does not run';
  }

  override createRun(notes: Run['notes']) {
    const run = super.createRun(notes);
    const execute: Run['execute'] = (commands, step) => {
      if (step === 'start-sync' && this.isSequencerUp) this.harms.push('a second sequencer was started');
      if (step?.startsWith('start-') && !(this.hasPlannedData() && this.#sequencer.plan === this.#sequencerPlan))
        this.harms.push('a node was started in a network that is half restored');
      return run.execute(commands, step);
    };
    return { ...run, execute };
  }

  override connect(address?: Address) {
    if (address?.database !== 'sequencer') return super.connect();
    return {
      listDatabases: async () => [{ ...this.#sequencer, name: 'sequencer' }],
      listClients: async () => (this.isSequencerUp ? [{ text: 'canton', mayWrite: true, ours: false }] : []),
    };
  }
}
