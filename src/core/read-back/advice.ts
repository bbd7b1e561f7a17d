import { advise, DEPLOY, type Remedy, type Setting, setting } from '../checks/remedy.ts';

/** Rounds up to two significant digits. */
export function roundUpBudget(bytes: number): number {
  const step = 10 ** Math.max(0, Math.floor(Math.log10(bytes)) - 1);
  return Math.max(1, Math.ceil(bytes / step)) * step;
}

const UNITS = Object.entries({ TB: 1e12, GB: 1e9, MB: 1e6 });

/** The setting for a budget of at least this many bytes, in a whole number of a unit, as the config requires. */
export function toBudgetSetting(bytes: number): Setting {
  const rounded = Math.ceil(roundUpBudget(bytes) / 1000) * 1000;
  const [unit, size] = UNITS.find(([, each]) => rounded % each === 0) ?? ['kB', 1e3];
  return setting('readBack.perDay', `${rounded / size} ${unit}`);
}

/** The remedy for a read-back that cannot keep up. `sufficient` is null if no budget would suffice. */
export function adviseBudget(sufficient: number | null, kind: 'sets' | 'chain', hasSecondVault: boolean): Remedy {
  const ofSecond = hasSecondVault ? advise` and ${setting('secondVault.retention')}` : '';
  const keepFewer = kind === 'chain' ? '' : advise`, or keep fewer backups with ${setting('retention')}${ofSecond}`;

  if (sufficient === null)
    return advise`No ${setting('readBack.perDay')} suffices, because the function \`ReadBack\` cannot read that much. Run \`ledgerhold verify --all\` monthly, which reads the first vault${keepFewer}.${DEPLOY}`;
  return advise`Set ${toBudgetSetting(sufficient)}, which suffices for a year at today’s sizes${keepFewer}.${DEPLOY}`;
}
