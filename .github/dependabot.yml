version: 2
updates:
  - package-ecosystem: npm
    directories: [/, /scripts/linters]
    schedule:
      interval: weekly
    # One pull request for all minor and patch releases.
    groups:
      compatible:
        update-types: [minor, patch]
  - package-ecosystem: github-actions
    directory: /
    schedule:
      interval: weekly
  - package-ecosystem: docker
    directory: /
    schedule:
      interval: weekly
