import { Stack, Token } from 'aws-cdk-lib';
import type { Construct } from 'constructs';

export const isRegionKnown = (scope: Construct): boolean => !Token.isUnresolved(Stack.of(scope).region);
