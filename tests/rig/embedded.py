"""Runs a node of members.Members inside a program, instead of raftcs-server."""
from typing import Sequence

from rig import support
from rig.members import Members


def command_line(cluster: Members, node: int, program: Sequence[object],
                 options: Sequence[str], **settings: object) -> list[str]:
    """The program gets SETTING=VALUE arguments. `options` are those of raftcs-server."""
    own = {'id': node, 'data': cluster.data(node), 'client_listen': cluster.client[node],
           'peer_listen': cluster.peer[node], **settings, **dict(zip(options[::2], options[1::2]))}
    return [*support.WITH_US, *map(str, program), *cluster.settings,
            *(f'server.{key.lstrip("-")}={text}' for key, text in own.items())]
