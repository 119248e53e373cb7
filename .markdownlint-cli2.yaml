# All of markdownlint's rules except those named here.
globs: ['**/*.md']
gitignore: true
config:
  # .editorconfig has the line length; long table rows may exceed it.
  MD013: false
  # Every version in CHANGELOG.md has the same headings.
  MD024: { siblings_only: true }
  # Generated tables contain example addresses.
  MD034: false
  # Diagrams and program output have no language.
  MD040: false
  # Empty cells are written `| |`.
  MD060: false
