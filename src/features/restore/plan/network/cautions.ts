import type { Decision } from '../../../../core/restore/choose-states.ts';
import type { State } from '../../../../core/restore/fit.ts';
import type { NetworkPlan } from '../../../../core/restore/network-plan.ts';
import { describeSetsNewerThanRestorePoint } from '../../../../core/restore/points.ts';
import { getProtocol } from '../../../../protocols/registry.ts';
import type { NetworkSurvey } from './survey.ts';

/** Lists what the operator must check by hand: parts not restored by log, newer sets, outside readers, and upgrades. */
export function listCautions(
  { databases, logs }: NetworkSurvey,
  decisions: readonly Decision[],
): NetworkPlan['cautions'] {
  const listPositionCounterScopes = (state: State | undefined) =>
    listPositionCounters(state).flatMap(({ scope }) => scope ?? []);
  const parts = decisions.map(({ part }) => part);
  const known = parts.flatMap((part) =>
    listPositionCounterScopes(part.states.find(({ reading }) => reading !== undefined)),
  );
  const comesFrom = (kind: 'set' | 'time', id: string) =>
    decisions.some(({ part, choice }) => part.id === id && choice.kind === kind);
  const unlogged = [...(logs?.unlogged ?? [])].filter(([id]) => comesFrom('set', id));
  const newer = [...describeSetsNewerThanRestorePoint(parts, logs?.points ?? new Map())];
  const aboutLogs = [
    ...unlogged.map(([id, why]) => [id, `it comes from a backup, not from a log: ${why}`] as const),
    ...newer.filter(([id]) => comesFrom('time', id)),
  ];
  const aboutSets = decisions.flatMap(({ part, choice }, index): NetworkPlan['cautions'] => {
    const { config } = databases[index] ?? {};
    if (choice.kind !== 'set' || config === undefined) return [];
    const { outsideReader, upgraded } = getProtocol(config.protocol).restore;
    const state = part.states.find((each) => each.choice === choice);
    const upgrade = upgraded?.(listPositionCounterScopes(state), known);
    const limits = listPositionCounters(state).filter(
      ({ name }) => part.role === outsideReader?.role && name === outsideReader.counter,
    );
    return [
      ...limits.map(({ name, value }) => ({
        kind: 'reader' as const,
        about: part.id,
        text: `its ${name} is ${value}: ${outsideReader?.text}`,
      })),
      ...(upgrade === undefined ? [] : [{ kind: 'upgrade' as const, about: part.id, text: upgrade }]),
    ];
  });
  return [...aboutLogs.map(([about, text]) => ({ kind: 'set' as const, about, text })), ...aboutSets];
}

const listPositionCounters = (state: State | undefined) =>
  state?.reading?.status === 'known' ? state.reading.counters : [];
