import { defineError } from '#core/errors.ts';
import type { Run } from '#features/restore/contracts/recovery.ts';
import { VolumeNotBack } from '#features/restore/shared/errors.ts';
import { CantonWorld, getBackupTime } from './canton-world.ts';

const ClaimNotReplaced = defineError('ClaimNotReplaced', 'refused');

/** The participant's PostgreSQL has a claim in Kubernetes, which is made anew from a snapshot. */
export class VolumeWorld extends CantonWorld {
  override readonly volumeFacts = {
    'participant.volumeSnapshot': 'bank/snapshot',
    'participant.volumeClaim': 'bank/data',
  };

  override async writePlan(): Promise<string> {
    this.plan = this.planRestore('participant', {
      server: '127.0.0.1:1',
      database: 'participant',
      volume: 'bank/snapshot',
    });
    return this.writeFile(this.plan);
  }

  /** A controller scales PostgreSQL up with the node. */
  override start(copy?: 'own' | 'old'): void {
    this.isServerUp = true;
    super.start(copy);
  }

  override doByHand(step: string): void {
    if (/^(stop-postgres|release)-/.test(step)) this.reboot();
    if (!step.startsWith('restore-')) super.doByHand(step);
  }

  listReplacements(): Map<string, unknown> {
    const assertUnused = async () => {
      if (this.isServerUp) throw new ClaimNotReplaced('bank/data is used by a pod', 'Scale its owner to 0.');
    };
    return new Map(this.hasPlannedData() ? [] : [['bank/data', { assertUnused }]]);
  }

  protected override apply(): void {
    this.connect();
    if (this.database.at !== getBackupTime(this.plan?.seq ?? 0))
      throw new VolumeNotBack('participant', 'bank', 'its position differs');
    this.database.comment = this.formatMark({ state: 'in-place' });
  }

  override createRun(notes: Run['notes']) {
    const replaceClaims = async () => {
      if (this.hasPlannedData()) return;
      if (this.isServerUp) this.harms.push('the claim was replaced under a running PostgreSQL');
      this.replaceData();
    };
    return { ...super.createRun(notes), replaceClaims };
  }
}
