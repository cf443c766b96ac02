project('consumer', 'c')
executable('shared', 'main.c', dependencies: dependency('raftcs'))
executable('static', 'main.c', dependencies: dependency('raftcs', static: true))
