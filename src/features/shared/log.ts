import type { BaseContext } from './context.ts';

export const logProgress = ({ report }: Pick<BaseContext, 'report'>, message: string): void =>
  report({ type: 'progress', message });

export const logWarning = ({ report }: Pick<BaseContext, 'report'>, message: string): void =>
  report({ type: 'warning', message });
