import type { Command } from '../../../../core/restore/plan.ts';

export const formatSection = (title: string, lines: readonly string[]): string[] =>
  lines.length === 0 ? [] : ['', `## ${title}`, '', ...lines];

export const formatCodeBlock = (command: string, language = 'sh'): string[] => [
  '',
  `\`\`\`${language}`,
  command,
  '```',
  '',
];

/** Formats a step as a bullet with its command. A manual step, written as a shell comment, becomes a sentence. */
export const formatStep = ({ run, why }: Command): string[] =>
  run.startsWith('# ') ? [`- ${run.slice(2)}: ${why}`] : [`- ${why}:`, ...formatCodeBlock(run)];

export const formatBullets = (lines: readonly string[]): string[] => lines.map((line) => `- ${line}`);
