version: 2
updates:
  - package-ecosystem: npm
    directories: ['/', '/site', '/scripts/archive']
    schedule: { interval: weekly }
    cooldown: { default-days: 7 }
    groups:
      # The package `node` in /scripts/archive is the Node.js that a release ships.
      node: { patterns: [node, '@types/node'] }
      aws: { patterns: ['@aws-sdk/*', '@smithy/*', 'aws-cdk*', constructs] }
      others: { update-types: [minor, patch] }
    ignore:
      # A new line of Node.js also needs the Lambdas' runtime and the image.
      - { dependency-name: node, update-types: ['version-update:semver-major'] }
      - { dependency-name: '@types/node', update-types: ['version-update:semver-major'] }
      # Published by accident, with old code.
      - { dependency-name: aws-cdk, versions: ['3.0.0'] }
  - package-ecosystem: docker
    directory: /
    schedule: { interval: weekly }
  - package-ecosystem: github-actions
    directory: /
    schedule: { interval: weekly }
    groups:
      actions: { patterns: ['*'] }
