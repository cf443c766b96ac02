package org.raftcs.jdbc;

import java.sql.SQLException;
import java.sql.Wrapper;

/** What pools put their own objects around, and programs find again. */
abstract class Wrapped implements Wrapper {
    @Override
    public <T> T unwrap(Class<T> type) throws SQLException {
        if (!type.isInstance(this)) {
            throw new SQLException(getClass().getName() + " does not implement " + type.getName());
        }
        return type.cast(this);
    }

    @Override
    public boolean isWrapperFor(Class<?> type) {
        return type.isInstance(this);
    }
}
