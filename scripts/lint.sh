#!/usr/bin/env bash
# lint.sh: formats and lints the files changed since main, including uncommitted and new files.
#
#   lint.sh [BASE]     BASE: another commit to compare with
#
# Rewrites C and C++ files in place. Needs no build; `deps.sh full` installs the linters.
set -euo pipefail
cd "$(dirname "$0")/.."

if [[ $# -gt 1 || ${1:-} == -* ]]; then
  echo "usage: lint.sh [BASE]" >&2
  exit 2
fi
for tool in clang-format-22 clang-tidy-22 flake8 mypy shellcheck; do
  command -v $tool >/dev/null ||
    { echo "lint.sh: $tool is not installed; run scripts/deps.sh full" >&2; exit 1; }
done

# Prefer the remote branch, so that unpushed commits on main count as changes.
base=${1:-$(git rev-parse --quiet --verify origin/main || echo main)}
fork=$(git merge-base "$base" HEAD) ||
  { echo "lint.sh: cannot compare with '$base'; pass another commit" >&2; exit 2; }
mapfile -d '' files < <(git diff -z --name-only --diff-filter=d "$fork"
  git ls-files -z --others --exclude-standard)

status=0
for kind in cpp python shell; do
  python3 tests/lint/lint.py $kind . --format "${files[@]}" || status=1
done
python3 tests/lint/tidy/tidy.py text . | sed '/^warning: /d' || status=1
exit $status
