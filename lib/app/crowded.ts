import { NestedStack, Stack, Tokenization } from 'aws-cdk-lib';
import type { Construct } from 'constructs';
import type { Settings } from '../props.ts';

/*
 * The vault's stack names every node: in the config, the watchdog's schedules, the dashboard and the policies. A value
 * from another stack takes about 150 bytes in each place, so a large app needs a more compact template.
 */

/** A node's alarms, schedule and policies take about as much of the template as this many references in the config. */
const REFERENCES_PER_NODE = 10;
/** About 40 validators with probes, with which the template approaches 1 MB even without indentation. */
const MAX_REFERENCES = 1_050;

const crowdedStacks = new WeakSet<Stack>();

export const countTokens = (text: string): number => Tokenization.reverseString(text).tokens.length;

/** Call it before the network's parts are created. */
export function markIfCrowded(stack: Stack, document: Settings, nodeCount: number): void {
  const references = countTokens(JSON.stringify(document)) + REFERENCES_PER_NODE * nodeCount;
  if (references > MAX_REFERENCES) crowdedStacks.add(stack);
}

export const isInCrowdedStack = (scope: Construct): boolean => crowdedStacks.has(Stack.of(scope));

/**
 * A nested stack for the schedules of `scope` that have large inputs. They have no name and no state, so they can move
 * in and out as a network grows and shrinks.
 */
export const ensureScheduleStack = (scope: Construct): Construct =>
  scope.node.tryFindChild('Schedules') ?? new NestedStack(scope, 'Schedules', { suppressTemplateIndentation: true });
